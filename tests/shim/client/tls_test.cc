// Which servers the gRPC client trusts, and how it explains TLS failures.
#include <cstdlib>

#include "shim/transport/tls/client_tls.h"
#include "tests/shim/client/raw_calls.h"
#include "tests/shim/transport/certificates.h"

namespace keelson::client {
namespace {

using testing::HasSubstr;
using transport::Certificate;

class ClientTlsTest : public testing::Test {
 protected:
  ClientTlsTest() {
    target_.host = "localhost";
    target_.tls = true;
    target_.files.ca_file = root_.cert_file;
  }
  // The error of a call to a server with this certificate.
  std::string call(const Certificate& certificate) {
    options_.cert_file = certificate.cert_file;
    options_.key_file = certificate.key_file;
    transport::TestServer server;
    EXPECT_EQ(server.listen(true, options_), "");
    server.start();
    target_.port = std::to_string(server.port());
    return error_message(echo(target_));
  }
  std::string trusting(const Certificate& ca, const Certificate& certificate) {
    target_.files.ca_file = ca.cert_file;
    return call(certificate);
  }

  const std::filesystem::path path_ = transport::ScratchFolder().path();
  const Certificate root_{path_, "root", {"root", {}, true}};
  const Certificate middle_{path_, "middle", {"middle", {}, true, 2}, &root_};
  const Certificate server_{path_, "server", {"server", {"localhost"}, false, 3}, &root_};
  transport::TlsOptions options_;
  Target target_;
};

// etcdctl treats every certificate in --cacert as a root.
TEST_F(ClientTlsTest, AnIntermediateCaAloneIsEnough) {
  const Certificate other(path_, "other", {"other", {}, true, 4}, &root_);
  const Certificate leaf(path_, "leaf", {"leaf", {"localhost"}, false, 5}, &middle_);
  EXPECT_EQ(trusting(middle_, leaf), "");
  EXPECT_EQ(trusting(leaf, leaf), "");
  const auto untrusted = testing::EndsWith(
      ": certificate verification failed: unable to get local issuer certificate");
  EXPECT_THAT(trusting(other, leaf), untrusted);
  EXPECT_THAT(trusting(root_, leaf), untrusted) << "the server does not send the intermediate";
  leaf.append_issuer(middle_);
  EXPECT_EQ(trusting(root_, leaf), "");
  server_.append_issuer(root_);
  EXPECT_THAT(trusting(other, server_), HasSubstr("self-signed certificate in certificate chain"));
}

TEST_F(ClientTlsTest, TheIssuerMustBeACa) {
  const Certificate leaf(path_, "leaf", {"leaf", {"localhost"}, false, 4}, &server_);
  leaf.append_issuer(server_);
  EXPECT_THAT(call(leaf), HasSubstr("certificate verification failed"));
}

TEST_F(ClientTlsTest, TheCertificateMustBeForServers) {
  const std::pair<const char*, bool> cases[] = {
      {"", true}, {"serverAuth", true}, {"anyExtendedKeyUsage", true}, {"clientAuth", false}};
  for (const auto& [uses, trusted] : cases) {
    const Certificate leaf(path_, "leaf", {"leaf", {"localhost"}, false, 4, {}, "", uses}, &root_);
    EXPECT_EQ(call(leaf).empty(), trusted) << uses;
  }
}

TEST_F(ClientTlsTest, ChecksTheHostOrTheServerName) {
  const Certificate leaf(path_, "leaf",
                         {"leaf", {"a.example"}, false, 4, {}, "", "", {"127.0.0.1"}}, &root_);
  EXPECT_THAT(call(leaf), HasSubstr("hostname mismatch"));
  target_.host = "127.0.0.1";
  EXPECT_EQ(call(leaf), "");
  EXPECT_THAT(call(server_), HasSubstr("IP address mismatch"));
  target_.host = "localhost";
  target_.server_name = "a.example";
  EXPECT_EQ(call(leaf), "");
  EXPECT_THAT(call(server_), HasSubstr("hostname mismatch"));
}

TEST_F(ClientTlsTest, UsesTheSystemRootsOrSkipsVerification) {
  target_.files = {};
  EXPECT_THAT(call(server_), HasSubstr("certificate verification failed"));
  setenv("SSL_CERT_FILE", root_.cert_file.c_str(), 1);
  EXPECT_EQ(call(server_), "");
  unsetenv("SSL_CERT_FILE");
  target_.verify = false;
  target_.host = "127.0.0.1";
  EXPECT_EQ(call(server_), "");
}

TEST_F(ClientTlsTest, PresentsAClientCertificateWithItsChain) {
  options_.trusted_ca_file = root_.cert_file;
  const Certificate user(path_, "user", {"user", {}, false, 4}, &middle_);
  user.append_issuer(middle_);
  for (const char* version : {"TLS1.2", "TLS1.3"}) {
    options_.max_version = version;
    target_.files = {root_.cert_file, "", ""};
    EXPECT_THAT(call(server_), HasSubstr("accepts the client certificate")) << version;
    target_.files = {root_.cert_file, user.cert_file, user.key_file};
    EXPECT_EQ(call(server_), "") << version;
  }
}

TEST_F(ClientTlsTest, CompletesTheClientChainFromTheCaFile) {
  options_.trusted_ca_file = root_.cert_file;
  const Certificate user(path_, "user", {"user", {}, false, 4}, &middle_);
  middle_.append_issuer(root_);
  target_.files = {middle_.cert_file, user.cert_file, user.key_file};
  EXPECT_EQ(call(server_), "");
}

TEST_F(ClientTlsTest, Tls12WorksWithOtherCurvesAndCipherSuites) {
  options_.max_version = "TLS1.2";
  options_.trusted_ca_file = root_.cert_file;
  const std::pair<const char*, const char*> cases[] = {
      {"P-384", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"},
      {"P-521", "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA"},
      {"P-256", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256"}};
  for (const auto& [curve, suite] : cases) {
    transport::CertificateSpec spec{"leaf", {"localhost"}, false, 4};
    spec.curve = curve;
    const Certificate leaf(path_, "leaf", spec, &root_);
    target_.files = {root_.cert_file, leaf.cert_file, leaf.key_file};
    options_.cipher_suites = {suite};
    EXPECT_EQ(call(leaf), "") << curve << " " << suite;
  }
}

TEST_F(ClientTlsTest, LeavesOtherTlsSessionsAlone) {
  ASSERT_EQ(call(server_), "");
  std::string error;
  const transport::SslContext context = transport::make_client_context({root_.cert_file}, error);
  ASSERT_EQ(SSL_CTX_set_cipher_list(context.get(), "ECDHE-RSA-AES256-GCM-SHA384"), 1);
  const std::unique_ptr<SSL, decltype(&SSL_free)> ssl(SSL_new(context.get()), &SSL_free);
  EXPECT_EQ(SSL_get_ciphers(ssl.get()), SSL_CTX_get_ciphers(context.get()));
}

TEST_F(ClientTlsTest, NamesAnUnusableFile) {
  const std::string missing = path_ / "missing.pem";
  const std::pair<ClientFiles, std::string> cases[] = {
      {{missing, "", ""}, missing},
      {{root_.key_file, "", ""}, root_.key_file},
      {{root_.cert_file, server_.cert_file, ""}, "no key file"},
      {{root_.cert_file, missing, server_.key_file}, missing},
      {{root_.cert_file, server_.cert_file, missing}, missing},
      {{root_.cert_file, server_.cert_file, root_.key_file}, "key values mismatch"}};
  for (const auto& [files, text] : cases) {
    target_.files = files;
    EXPECT_THAT(call(server_), HasSubstr(text));
  }
}

TEST_F(ClientTlsTest, ExplainsTheWrongSchemeAndLogsNothing) {
  const auto plaintext = transport::plain_server();
  target_.port = std::to_string(plaintext->port());
  target_.connect_timeout = std::chrono::seconds(2);
  testing::internal::CaptureStderr();
  EXPECT_THAT(error_message(echo(target_)), HasSubstr("check that the server uses TLS"));
  target_.tls = false;
  target_.connect_timeout = kTestTimeout;
  EXPECT_THAT(call(server_), HasSubstr("use https://"));
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
}

}  // namespace
}  // namespace keelson::client
