// Logging in, and responses that do not parse.
#include "shim/client/etcd_channel.h"

#include <atomic>

#include "api/proto/rpc.pb.h"
#include "tests/shim/client/raw_calls.h"
#include "tests/support/grpc_mount.h"

namespace keelson::client {
namespace {

namespace pb = ::etcdserverpb;

class EtcdChannelTest : public testing::Test {
 protected:
  using Handler = std::function<void(transport::CallPtr, std::string)>;
  void serve(const std::string& name, Handler handler) {
    transport::Method method;
    method.path = "/etcdserverpb." + name;
    method.unary = std::move(handler);
    methods_.add(std::move(method));
  }
  auto dial(const Credentials& credentials = {}) {
    if (server_ == nullptr) server_ = tests::GrpcMount::start(methods_, clock_);
    Target target = loopback(server_->port());
    target.credentials = credentials;
    return dial_to(target)(kTestTimeout);
  }

  std::atomic<int> logins_{0};
  os::SystemClock clock_;
  transport::MethodTable methods_;
  std::unique_ptr<tests::GrpcMount> server_;
};

TEST_F(EtcdChannelTest, LogsInAndSendsTheToken) {
  serve("Auth/Authenticate", [](const transport::CallPtr& call, const std::string& message) {
    pb::AuthenticateRequest request;
    EXPECT_TRUE(request.ParseFromString(message));
    if (request.password() != "right") return call->finish({3, "authentication failed"});
    pb::AuthenticateResponse response;
    response.set_token(request.name() + ".1");
    call->answer(base::Payload(response.SerializeAsString()));
  });
  serve("KV/Put", [](const transport::CallPtr& call, const std::string&) {
    if (call->header("token") != "root.1") return call->finish({16, "no token"});
    call->answer(base::Payload(std::string()));
  });
  pb::PutResponse response;
  EXPECT_OK(dial({"root", "right"}).value()->call(pb::PutRequest(), response));
  EXPECT_TRUE(
      absl::IsUnauthenticated(dial({"root", ""}).value()->call(pb::PutRequest(), response)));
  EXPECT_THAT(error_message(dial({"root", "other"}).value()->call(pb::PutRequest(), response)),
              testing::HasSubstr("authentication failed"));
}

TEST_F(EtcdChannelTest, LogsInAgainOnlyWhenTheTokenIsRejected) {
  serve("Auth/Authenticate", [this](const transport::CallPtr& call, const std::string&) {
    pb::AuthenticateResponse response;
    response.set_token(std::to_string(++logins_));
    call->answer(base::Payload(response.SerializeAsString()));
  });
  serve("KV/Put", [](const transport::CallPtr& call, const std::string&) {
    if (call->header("token") == "1") return call->finish({16, "etcdserver: invalid auth token"});
    if (call->header("token") == "3") return call->finish({7, "etcdserver: permission denied"});
    call->finish({3, "etcdserver: revision of auth store is old"});
  });
  const auto put = [&](const Credentials& credentials) {
    pb::PutResponse response;
    return dial(credentials).value()->call(pb::PutRequest(), response);
  };
  EXPECT_TRUE(absl::IsUnauthenticated(put({"root", "right", "1"})))
      << "a given token is not renewed";
  EXPECT_TRUE(absl::IsPermissionDenied(put({"root", "right"})));
  EXPECT_EQ(logins_, 3);
  EXPECT_TRUE(absl::IsUnavailable(put({"root", "right"}))) << "the attempts are limited";
}

TEST_F(EtcdChannelTest, NeedsNoLoginAtAServerWithoutTheAuthService) {
  serve("KV/Put", [](const transport::CallPtr& call, const std::string&) {
    call->answer(base::Payload(std::string()));
  });
  pb::PutResponse response;
  EXPECT_OK(dial({"root", "right"}).value()->call(pb::PutRequest(), response));
}

TEST_F(EtcdChannelTest, AMalformedResponseIsAnError) {
  for (const char* method : {"KV/Put", "Watch/Watch"}) {
    serve(method, [](const transport::CallPtr& call, const std::string&) {
      call->answer(base::Payload(std::string("\xff\xff\xff")));
    });
  }
  pb::PutResponse response;
  EXPECT_THAT(dial().value()->call(pb::PutRequest(), response),
              FailsWith(absl::StatusCode::kUnavailable, "malformed response"));
  EXPECT_THAT(dial().value()->watch(pb::WatchRequest(), [](const auto&) { return true; }),
              FailsWith(absl::StatusCode::kUnavailable, "malformed response"));
}

}  // namespace
}  // namespace keelson::client
