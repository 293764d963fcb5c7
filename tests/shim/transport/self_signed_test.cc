// The certificate of --auto-tls: what it is for, where it lies, and that it stays.
#include "shim/transport/tls/self_signed.h"

#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>

#include "shim/os/posix_file.h"
#include "shim/transport/tls/host_names.h"
#include "tests/shim/transport/test_server.h"
#include "tests/shim/transport/tls_client.h"
#include "tests/support/manual_clock.h"

namespace keelson::transport {
namespace {

constexpr base::Duration kYear = std::chrono::hours(24 * 365);

std::string file_contents(const std::string& file) {
  std::ostringstream out;
  out << std::ifstream(file, std::ios::binary).rdbuf();
  return out.str();
}

class SelfSigned : public testing::Test {
 protected:
  SelfSigned() {
    options_.self_signed_dir = folder_.path() / "data/fixtures/client";
    options_.self_signed_hosts = {"127.0.0.1", "::1", "localhost", "node.example"};
  }

  // The certificate as it was made; no test goes on without one.
  std::unique_ptr<X509, decltype(&X509_free)> make(uint64_t years = 1) {
    options_.self_signed_years = years;
    options_.cert_file = options_.key_file = "";
    EXPECT_EQ(provide_self_signed(options_, *files_, clock_, logger_), "");
    BIO* in = BIO_new_file(options_.cert_file.c_str(), "rb");
    X509* out = PEM_read_bio_X509(in, nullptr, nullptr, nullptr);
    BIO_free(in);
    return {out, &X509_free};
  }
  bool warned() const {
    const auto messages = logger_.messages();
    return std::any_of(messages.begin(), messages.end(), [](const std::string& message) {
      return message.starts_with("the self-signed certificate has expired");
    });
  }
  static unsigned mode(const std::string& path) {
    struct stat info {};
    EXPECT_EQ(stat(path.c_str(), &info), 0) << path;
    return info.st_mode & 0777;
  }
  int64_t now() const {
    return std::chrono::duration_cast<std::chrono::seconds>(clock_.wall().since_epoch).count();
  }

  ScratchFolder folder_;
  TlsOptions options_;
  std::unique_ptr<base::FileSystem> files_ = os::make_posix_file_system();
  tests::ManualClock clock_;
  tests::QuietLogger logger_;
};

TEST_F(SelfSigned, IsForTheServersNamesAndServes) {
  const auto made = make();
  EXPECT_EQ(options_.cert_file, options_.self_signed_dir + "/cert.pem");
  EXPECT_EQ(options_.key_file, options_.self_signed_dir + "/key.pem");
  for (const std::string& host : options_.self_signed_hosts)
    EXPECT_TRUE(is_for_host(made.get(), host)) << host;
  EXPECT_FALSE(is_for_host(made.get(), "10.0.0.1"));
  EXPECT_EQ(X509_self_signed(made.get(), 1), 1);
  TestServer server;
  ASSERT_EQ(server.listen(true, options_), "");
  server.start();
  EXPECT_EQ(ask(server.port()).body, kBody);
}

TEST_F(SelfSigned, NobodyElseReadsTheKey) {
  make();
  EXPECT_EQ(mode(options_.key_file), 0600u);
  EXPECT_EQ(mode(options_.self_signed_dir), 0700u);
  EXPECT_EQ(mode(folder_.path() / "data"), 0700u);
}

TEST_F(SelfSigned, IsValidForSoManyYears) {
  const auto made = make(3);
  time_t in = now() + 3 * 365 * 24 * 3600 - 1, out = in + 2;
  EXPECT_EQ(X509_cmp_time(X509_get0_notAfter(made.get()), &in), 1);
  EXPECT_EQ(X509_cmp_time(X509_get0_notAfter(made.get()), &out), -1);
  std::filesystem::remove(options_.cert_file);
  in = now() + int64_t{900} * 365 * 24 * 3600;
  EXPECT_EQ(X509_cmp_time(X509_get0_notAfter(make(UINT64_MAX).get()), &in), 1);
  options_.cert_file = options_.key_file = "";
  options_.self_signed_years = 0;
  EXPECT_EQ(provide_self_signed(options_, *files_, clock_, logger_),
            "selfSignedCertValidity is invalid,it should be greater than 0");
}

// Clients may hold a copy of it, so it stays as it is, as with etcd.
TEST_F(SelfSigned, StaysUntilItIsRemoved) {
  make();
  const std::string first = file_contents(options_.cert_file);
  make();
  EXPECT_EQ(file_contents(options_.cert_file), first);
  EXPECT_FALSE(warned());
  clock_.advance(kYear);
  make();
  EXPECT_EQ(file_contents(options_.cert_file), first);
  EXPECT_TRUE(warned());
  // Half a pair is none.
  std::filesystem::remove(options_.key_file);
  make();
  EXPECT_NE(file_contents(options_.cert_file), first);
  EXPECT_EQ(TestServer().listen(true, options_), "") << "the halves fit";
}

TEST_F(SelfSigned, IsNotMadeBesideACertificate) {
  options_.cert_file = "c";
  EXPECT_EQ(provide_self_signed(options_, *files_, clock_, logger_), "");
  EXPECT_EQ(options_.cert_file, "c");
  EXPECT_EQ(options_.key_file, "");
  options_ = {};
  EXPECT_EQ(provide_self_signed(options_, *files_, clock_, logger_), "");
  EXPECT_EQ(options_.cert_file, "");
  EXPECT_FALSE(std::filesystem::exists(folder_.path() / "data"));
}

TEST_F(SelfSigned, SaysWhereItCannotBeKept) {
  std::ofstream(folder_.path() / "data") << "a file";
  const std::string wrong = provide_self_signed(options_, *files_, clock_, logger_);
  EXPECT_TRUE(wrong.starts_with("failed to get client self-signed certs: mkdir ")) << wrong;
}

}  // namespace
}  // namespace keelson::transport
