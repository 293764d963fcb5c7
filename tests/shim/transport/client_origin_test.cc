// Clients have to come from where their certificates say, if the listener wants that.
#include <gtest/gtest.h>

#include "tests/shim/transport/certificates.h"
#include "tests/shim/transport/test_server.h"
#include "tests/shim/transport/tls_client.h"

namespace keelson::transport {
namespace {

class Origin : public ::testing::Test {
 protected:
  void SetUp() override { serve(true); }
  void serve(bool check) {
    TlsOptions options;
    options.cert_file = server_.cert_file;
    options.key_file = server_.key_file;
    options.trusted_ca_file = ca_.cert_file;
    options.check_origin = check;
    options.peer_endpoint = peer_endpoint_;
    running_ = std::make_unique<TestServer>();
    ASSERT_EQ(running_->listen(true, options), "");
    running_->start();
  }
  // What a client with such a certificate is answered; it comes from 127.0.0.1.
  std::string answer(std::vector<std::string> names, std::vector<std::string> addresses = {}) {
    CertificateSpec spec{"client", std::move(names), false, ++serial_};
    spec.addresses = std::move(addresses);
    const Certificate certificate(folder_.path(), "client" + std::to_string(serial_), spec, &ca_);
    ClientOptions client;
    client.certificate = &certificate;
    return ask(running_->port(), client).body;
  }

  ScratchFolder folder_;
  const Certificate ca_{folder_.path(), "ca", {"the ca", {}, true}};
  const Certificate server_{folder_.path(), "server", {"server", {"localhost"}, false, 2}, &ca_};
  long serial_ = 10;
  bool peer_endpoint_ = false;
  std::unique_ptr<TestServer> running_;
};

TEST_F(Origin, AnAddressOrANameOfTheCertificateIsEnough) {
  EXPECT_EQ(answer({}), kBody);
  EXPECT_EQ(answer({}, {"10.1.2.3", "127.0.0.1"}), kBody);
  EXPECT_EQ(answer({"localhost"}), kBody);
  EXPECT_EQ(answer({"localhost"}, {"10.1.2.3"}), kBody);
}

TEST_F(Origin, OthersAreHungUpOn) {
  EXPECT_EQ(answer({}, {"10.1.2.3"}), "");
  EXPECT_EQ(answer({"*.localhost"}), "");
  EXPECT_EQ(running_->logger().messages(),
            std::vector<std::string>(2, "rejected connection on client endpoint"));
}

TEST_F(Origin, APeerListenerLogsEtcdsMessageForPeers) {
  peer_endpoint_ = true;
  serve(true);
  EXPECT_EQ(answer({}, {"10.1.2.3"}), "");
  EXPECT_EQ(running_->logger().messages(),
            std::vector<std::string>{"rejected connection on peer endpoint"});
}

TEST_F(Origin, NobodyIsAskedWhereThatDoesNotCount) {
  serve(false);
  EXPECT_EQ(answer({}, {"10.1.2.3"}), kBody);
}

}  // namespace
}  // namespace keelson::transport
