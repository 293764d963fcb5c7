// Calls to a plugin that is absent or silent. compat/encryption has plugins that respond.
#include "shim/client/kms_connector.h"

#include <grpc/grpc.h>
#include <sys/prctl.h>

#include <thread>

#include "api/proto/kms.pb.h"
#include "tests/shim/client/raw_calls.h"
#include "tests/shim/client/test_socket.h"

namespace keelson::client {
namespace {

using Code = absl::StatusCode;

class KmsConnectorTest : public testing::Test {
 protected:
  KmsConnectorTest() {
    plugin_.timeout = kTestTimeout;
    plugin_.socket = name_;
  }
  // LeakSanitizer has to trace the process.
  ~KmsConnectorTest() override { prctl(PR_SET_DUMPABLE, 1); }
  absl::Status status() { return connector_.status(plugin_, response_); }

  const std::string name_ = "@keelson-kms-test-" + std::to_string(getpid());
  const TestSocket socket_{name_};
  const os::SystemClock clock_{};
  crypt::Provider plugin_;
  KmsConnector connector_;
  v2::StatusResponse response_;
};

TEST_F(KmsConnectorTest, FindsALatePluginAndTimesOut) {
  EXPECT_EQ(status(),
            absl::UnavailableError("cannot connect to " + name_ + ": Connection refused"));
  socket_.listen();
  plugin_.timeout = std::chrono::milliseconds(150);
  const base::MonotonicTime start = clock_.now();
  EXPECT_EQ(status(), absl::DeadlineExceededError(name_ + ": no response within 150ms"));
  EXPECT_GE(clock_.now() - start, plugin_.timeout);
  EXPECT_LT(clock_.now() - start, std::chrono::seconds(10));
}

TEST_F(KmsConnectorTest, ShutdownCancelsCalls) {
  socket_.listen();
  const base::MonotonicTime start = clock_.now();
  // Waits for the request's :authority.
  std::thread plugin([&] { socket_.serve("", "localhost", [&](int) { connector_.shutdown(); }); });
  EXPECT_THAT(status(), FailsWith(Code::kUnavailable, "cancelled by shutdown"));
  plugin.join();
  EXPECT_THAT(status(), FailsWith(Code::kUnavailable, "cancelled by shutdown"));
  EXPECT_LT(clock_.now() - start, std::chrono::seconds(20));
}

TEST_F(KmsConnectorTest, DisablesCoreDumpsBeforeItConnects) {
  EXPECT_EQ(prctl(PR_GET_DUMPABLE), 1);
  EXPECT_EQ(status().code(), Code::kUnavailable);
  EXPECT_EQ(prctl(PR_GET_DUMPABLE), 0);
}

TEST_F(KmsConnectorTest, MakesNoCallIfCoreDumpsStayEnabled) {
  KmsConnector connector([] { return absl::PermissionDeniedError("prctl failed"); });
  const auto refused = FailsWith(Code::kFailedPrecondition, "could expose keys: prctl failed");
  v2::EncryptResponse encrypted;
  v2::DecryptResponse decrypted;
  EXPECT_THAT(connector.status(plugin_, response_), refused);
  EXPECT_THAT(connector.encrypt(plugin_, {}, encrypted), refused);
  EXPECT_THAT(connector.decrypt(plugin_, {}, decrypted), refused);
}

TEST_F(KmsConnectorTest, DoesNotInitialiseGrpcUntilItIsCalled) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // runs in a new process
  connector_.shutdown();
  EXPECT_EXIT(_exit(grpc_is_initialized()), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace keelson::client
