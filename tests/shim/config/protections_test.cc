// Encryption, backups and the checks of certificates were dropped with a warning if they stood
// beside a configuration file, were misspelled, or were at the wrong level of the file.
#include <gmock/gmock.h>

#include "tests/shim/config/run.h"

namespace keelson::config {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

Outcome beside_file(const std::string& flag, const std::string& file = "name: a") {
  return run({{"--config-file=/config.yaml", flag}, {}, file});
}

TEST(Protections, AFlagBesideAFileStopsTheStart) {
  for (const std::string name : {"encryption-config", "backup-url", "backend-url", "endpoint",
                                 "trusted-ca-file", "peer-crl-file", "peer-cert-allowed-cn"}) {
    EXPECT_THAT(error_of(beside_file("--" + name + "=/hush")),
                AllOf(HasSubstr("--" + name + " would have no effect"), Not(HasSubstr("hush"))));
  }
  EXPECT_THAT(error_of(beside_file("--client-cert-auth")),
              HasSubstr("set client-transport-security.client-cert-auth in the file"));
  EXPECT_THAT(error_of(beside_file("--backup-url=/a", "backup-url: /b")), HasSubstr("backup-url"));
}

TEST(Protections, AVariableThatIsNotReadStopsTheStart) {
  EXPECT_THAT(error_of(run({{"--config-file=/config.yaml"}, {{"ETCD_BACKUP_URL", "/a"}}, "{}"})),
              HasSubstr("ETCD_BACKUP_URL would have no effect"));
  EXPECT_THAT(error_of(run({{}, {{"ETCD_ENCRYPTON_CONFIG", "/a"}}, ""})),
              HasSubstr("Did you mean ETCD_ENCRYPTION_CONFIG?"));
}

TEST(Protections, AKeyThatIsNotReadStopsTheStart) {
  const std::pair<const char*, const char*> cases[] = {
      {"encryption_config: /a", "Did you mean encryption-config, at the top level?"},
      {"name: a\nbackup-uri: /a", "line 2: the key backup-uri"},
      {"name: a\nencryption-config:/a\n", "Write a colon and a space"},
      {"name: a\nencryption-config=/a\n", "Write a colon and a space"},
      {"encryption-provider-config: /a", "Did you mean encryption-config"},
      {"client-transport-security: {ca-file: /a}", "Did you mean trusted-ca-file"},
      {"backup: {url: /a}", "Did you mean backup-url"},
      {"client-transport-security: {encryption-config: /a}", "at the top level"},
      {"client-cert-auth: true", "indented under client-transport-security"},
      {"trusted-ca-file: /a", "indented under client-transport-security"},
      {"allowed-cn: [a]", "indented under client-transport-security"},
      {"peer-trusted-ca-file: /a", "indented under peer-transport-security"},
      {"peer-transport-security: {trusted_ca_file: /a}", "indented under peer-transport-security"},
      {"client_transport_security: {client-cert-auth: yes}", "client-transport-security"},
      {"client-transport-security: {crl-file: /a}", "no key for --client-crl-file"},
      {"client-transport-security: {trusted-ca-file: /a}\nclient-transport-security: {}", "once"},
      {"name: a\n---\nbackup-url: /a", "one YAML document"},
      {"<<: {backup-url: /a}", "without merge keys"}};
  for (const auto& [file, advice] : cases)
    EXPECT_THAT(error_of(from_file(file)), HasSubstr(advice)) << file;
}

TEST(Protections, WhatEtcdRunsSafelyStillStarts) {
  const std::string tls = "{cert-file: /c, key-file: /k, trusted-ca-file: /ca";
  const std::string files[] = {
      // k3s writes each --etcd-arg at the top level.
      "client-transport-security: " + tls + ", client-cert-auth: true}\n" +
          "peer-transport-security: " + tls + ", client-cert-auth: true}\n" +
          "client-cert-auth: true\ntrusted-ca-file: /other\npeer-client-cert-auth: true\n" +
          "experimental-initial-corrupt-check: true\nlogger: zap",
      // Written for etcd 3.3, which had both.
      "client-transport-security: " + tls + ", ca-file: /ca}",
      // The CA alone demands certificates.
      "peer-transport-security: " + tls + ", peer-client-cert-auth: true}",
      "peer-transport-security: {peer-client-cert-auth: false, ca-file: }\ntrusted-ca-file: ''",
      "endpoints: [a]\ndebug: false\nsnapshot_count: 5\nbackup-dir: /a\nenable-v2: false",
      "backup-url: /a\nbackup_url: /a", "name: a\n---\n[", "name: a\n---\n,"};
  for (const std::string& file : files) EXPECT_EQ(from_file(file).exit_code, -1) << file;

  for (const char* flag : {"--name=b", "--client-cert-auth=false", "--backend=native"})
    EXPECT_EQ(beside_file(flag).exit_code, -1) << flag;
  EXPECT_EQ(beside_file("--backup-url=/a", "backup-url: /a").exit_code, -1);
  EXPECT_EQ(
      beside_file("--trusted-ca-file=/a", "client-transport-security: " + tls + "}").exit_code, -1);
  // Of Services named etcd-backup and etcd, of scripts, and of an image's defaults.
  const Case variables{{"--config-file=/config.yaml"},
                       {{"ETCD_BACKUP_PORT", "tcp://10.0.0.1:80"},
                        {"ETCD_SERVICE_HOST", "10.0.0.2"},
                        {"ETCD_BACKUP_DIR", "/a"},
                        {"ETCD_ENDPOINTS", "a:1"},
                        {"ETCD_CLIENT_CERT_AUTH", "false"},
                        {"ETCD_TRUSTED_CA_FILE", ""}},
                       "name: a"};
  EXPECT_EQ(run(variables).exit_code, -1);
}

}  // namespace
}  // namespace keelson::config
