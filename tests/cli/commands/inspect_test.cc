// The command line of `keelson encryption inspect`, and what it shows.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "cli/commands/inspect_flags.h"
#include "cli/commands/inspect_report.h"
#include "cli/commands/manual.h"
#include "tests/cli/commands/parse.h"

namespace keelson::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

std::string parse_inspect_arguments(const std::vector<std::string>& arguments, InspectFlags& out,
                                    const std::string& variable = "") {
  return parse_arguments(
      inspect_command(), parse_inspect_flags, arguments,
      [&](const std::string& name) { return name == "KEELSON_MIGRATE_FROM" ? variable : ""; }, out);
}
std::string inspect_error(const std::string& flag) {
  InspectFlags out;
  return parse_inspect_arguments({"--from=native:/d", flag}, out);
}

TEST(InspectFlags, ASourceIsEnough) {
  InspectFlags flags;
  ASSERT_EQ(parse_inspect_arguments({"--from=snapshot:/s"}, flags), "");
  EXPECT_EQ(flags.source.from, (places::Endpoint{places::Kind::kSnapshot, "/s"}));
  EXPECT_EQ(flags.keys_file, "");
  EXPECT_EQ(flags.storage_prefix, "/registry");
  EXPECT_FALSE(flags.json);
  ASSERT_EQ(parse_inspect_arguments({}, flags, "postgres://u:secret@h/d"), "");
  EXPECT_EQ(flags.source.from.place, "postgres://u:secret@h/d?sslmode=require");
}

TEST(InspectFlags, EveryFlagIsTaken) {
  InspectFlags flags;
  ASSERT_EQ(
      parse_inspect_arguments({"--from=native:/d", "--keys=/k", "--etcd-prefix=/kube/", "-w",
                               "json", "--wal-dir=/w", "--skip-hash-check", "--backend-schema=two",
                               "--cacert=/ca", "--cert=/c", "--key=/ck", "--encryption-config=/e"},
                              flags),
      "");
  EXPECT_EQ(flags.keys_file, "/k");
  EXPECT_EQ(flags.storage_prefix, "/kube/");
  EXPECT_TRUE(flags.json);
  EXPECT_EQ(flags.source.encryption.file, "/e");
  EXPECT_EQ(flags.source.encryption.storage_prefix, "/kube/");
  EXPECT_EQ(flags.source.wal_dir, "/w");
  EXPECT_TRUE(flags.source.skip_hash_check);
  EXPECT_EQ(flags.source.postgres_schema, "two");
  EXPECT_EQ(flags.source_client.tls.key_file, "/ck");
  ASSERT_EQ(parse_inspect_arguments({"--from=kine-sqlite:/f", "--while-in-use"}, flags), "");
  EXPECT_TRUE(flags.source.while_in_use);
}

TEST(InspectFlags, UsageErrorsNameTheFlag) {
  InspectFlags flags;
  EXPECT_EQ(parse_inspect_arguments({}, flags), "--from is required");
  EXPECT_EQ(inspect_error("--to=native:/e"), "unknown flag --to");
  EXPECT_EQ(inspect_error("--write-out=xml"), "--write-out must be one of table|json");
  EXPECT_EQ(inspect_error("-w=table|json"), "--write-out must be one of table|json");
  EXPECT_EQ(inspect_error("--keys="), "--keys requires a file");
  EXPECT_EQ(inspect_error("--keys"), "--keys requires a value");
  EXPECT_EQ(inspect_error("--while-in-use"),
            "--while-in-use requires an etcd, kine-sqlite, kine-postgres or kine-mysql source");
  EXPECT_EQ(inspect_error("--cert=/c"), "--cert and --key must be set together");
}

TEST(InspectFlags, HelpListsOnlyItsOwnFlags) {
  EXPECT_THAT(command_help(command_table(), inspect_command()),
              testing::AllOf(HasSubstr("kine-postgres:URL"), HasSubstr("--keys"),
                             Not(HasSubstr("--live"))));
}

// Secrets whose sealed bytes are none: they are counted, and do not open.
crypt::Configuration keys() {
  crypt::Configuration out;
  crypt::Provider& provider = out.providers.emplace_back();
  provider.kind = crypt::ProviderKind::kSecretbox;
  provider.keys = {{"k", crypt::Secret(std::string(32, 'k'))}};
  out.add_prefix("/registry/secrets/", {0});
  return out;
}
void fill_report(crypt::KubeScan& scan) {
  for (int i = 0; i < 12; ++i) scan.add("/registry/pods/default/" + std::to_string(i), "{}");
  scan.add("/registry/secrets/default/\x1b[2J", "k8s:enc:secretbox:v1:k:none");
  scan.add("/registry/secrets/default/b", "k8s:enc:kms:v2:caf\xc3\xa9:\x12\x02id");
  scan.add("lonely", "");
}

TEST(InspectReport, ATableForPeople) {
  const crypt::Configuration configuration = keys();
  crypt::KubeScan scan("/registry", &configuration);
  fill_report(scan);
  EXPECT_EQ(inspect_table(scan, true),
            "RESOURCE      PROVIDER      KEY       VALUES  DECRYPTED\n"
            "(other keys)  plaintext                    1\n"
            "pods          plaintext                   12\n"
            "secrets       kms v2        caf\xc3\xa9, id       1  not tested\n"
            "secrets       secretbox v1  k              1  0\n"
            "\n"
            "secrets, secretbox v1 k: 1 failed to decrypt; first key: "
            "/registry/secrets/default/\\x1b[2J\n");
}

// An API server without identity for a resource reads no plain object of it.
TEST(InspectReport, PlainValuesNeedIdentity) {
  crypt::Configuration configuration = keys();
  for (const bool identity : {false, true}) {
    if (identity) {
      configuration.providers.emplace_back();
      configuration.add_prefix("/registry/secrets/", {1});
    }
    crypt::KubeScan scan("/registry", &configuration);
    scan.add("/registry/secrets/default/a", "plain");
    scan.add("/registry/pods/default/a", "plain");
    EXPECT_EQ(scan.failed(), 0);
    const std::string table = inspect_table(scan, true), json = inspect_json(scan, 1);
    EXPECT_EQ(table.find("secrets, plaintext: kube-apiserver would reject") == std::string::npos,
              identity);
    EXPECT_EQ(json.find("\"count\":1,\"refused\":1}") == std::string::npos, identity);
    EXPECT_THAT(table, Not(HasSubstr("pods, plain")));
  }
}

TEST(InspectReport, WithoutKeysNothingIsSaidOfThem) {
  crypt::KubeScan scan("/registry", nullptr);
  fill_report(scan);
  EXPECT_THAT(inspect_table(scan, false), Not(HasSubstr("DECRYPTED")));
  EXPECT_THAT(inspect_table(scan, false), Not(testing::ContainsRegex("not|failed")));
  EXPECT_THAT(inspect_json(scan, 9), Not(HasSubstr("opened")));
}

TEST(InspectReport, JsonForPrograms) {
  const crypt::Configuration configuration = keys();
  crypt::KubeScan scan("/registry", &configuration);
  scan.add("/registry/secrets/default/a", "plain");
  scan.add("/registry/secrets/default/\xff", "k8s:enc:secretbox:v1:k:none");
  EXPECT_EQ(inspect_json(scan, 9),
            "{\"revision\":9,\"values\":[{\"resource\":\"secrets\",\"provider\":\"plain\","
            "\"version\":\"\",\"key\":\"\",\"key_id\":\"\",\"count\":1,\"refused\":1},"
            "{\"resource\":\"secrets\",\"provider\":\"secretbox\",\"version\":\"v1\",\"key\":\"k\","
            "\"key_id\":\"\",\"count\":1,\"opened\":0,\"closed\":1,"
            "\"first_closed\":\"/registry/secrets/default/\\ufffd\"}]}\n");
}

}  // namespace
}  // namespace keelson::cli
