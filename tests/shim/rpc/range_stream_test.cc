// RangeStream where the log has no leader.
#include <gtest/gtest.h>

#include "api/proto/rpc.pb.h"
#include "backends/state/store/make_store.h"
#include "shim/os/system.h"
#include "shim/rpc/kv_service.h"
#include "tests/support/fake_call.h"
#include "tests/support/hostile_log.h"
#include "tests/support/manual_clock.h"
#include "tests/support/quiet_logger.h"
#include "tests/support/status.h"

namespace keelson::rpc {
namespace {

using std::chrono::milliseconds;

class RangeStreamTest : public ::testing::Test {
 protected:
  RangeStreamTest()
      : log_({.seed = 1}),
        store_(store::make_store(options(), {log_, clock_, threads_, logger_, metrics_})),
        context_{store_->store(), store_->cluster(), {}, clock_, logger_, metrics_, digests_} {
    add_kv_methods(table_, context_);
  }
  ~RangeStreamTest() override { store_->stop(); }
  void SetUp() override {
    ASSERT_OK(store_->start());
    settle_until([&] { return store_->wait_ready(milliseconds(1)); });
  }
  static store::StoreOptions options() {
    store::StoreOptions out;
    out.name = "m1";
    return out;
  }
  // Lets the log do what it owes until the condition holds, for ten seconds at most.
  template <class Condition>
  void settle_until(Condition condition) {
    const auto end = real_.now() + std::chrono::seconds(10);
    while (!condition()) {
      ASSERT_LT(real_.now().since_start, end.since_start) << "it did not come about";
      log_.settle();
    }
  }

  struct Stream {
    std::shared_ptr<tests::FakeCall> call = nullptr;
    std::unique_ptr<transport::StreamHandler> handler = nullptr;
  };
  Stream list(bool serializable) {
    auto call = std::make_shared<tests::FakeCall>(transport::Metadata{{"hasleader", "true"}});
    for (const transport::Method& method : table_.methods()) {
      if (method.path != "/etcdserverpb.KV/RangeStream") continue;
      Stream stream{call, method.open(call)};
      etcdserverpb::RangeRequest request;
      request.set_key("k");
      request.set_range_end("l");
      request.set_serializable(serializable);
      stream.handler->on_message(request.SerializeAsString());
      stream.handler->on_half_close();
      return stream;
    }
    ADD_FAILURE() << "no such method";
    return {};
  }

  tests::ManualClock clock_;
  os::SystemClock real_;
  os::SystemThreads threads_;
  os::OpenSslDigests digests_;
  tests::QuietLogger logger_;
  base::Registry metrics_;
  tests::HostileLog log_;
  std::unique_ptr<store::RunningStore> store_;
  ServiceContext context_;
  transport::MethodTable table_;
};

// The stream that opens a watch of kube-apiserver says hasleader=true. It was refused at once while
// there was no leader, and nobody repeats it.
TEST_F(RangeStreamTest, WhoAsksForALeaderWaitsForOne) {
  log_.lose_leadership();
  Stream linearizable = list(false), serializable = list(true);
  EXPECT_FALSE(linearizable.call->finished());
  EXPECT_FALSE(serializable.call->finished());
  log_.regain_leadership();
  settle_until([&] { return linearizable.call->finished() && serializable.call->finished(); });
  for (const Stream* stream : {&linearizable, &serializable}) {
    EXPECT_EQ(stream->call->wait().code, 0);
    EXPECT_EQ(stream->call->messages(1).size(), 1u);
  }
}

TEST_F(RangeStreamTest, ThenItIsRefusedAsByEtcd) {
  log_.lose_leadership();
  Stream stream = list(false);
  log_.fail_barriers();
  EXPECT_FALSE(stream.call->finished());
  clock_.advance(milliseconds(7600));
  transport::Status status = stream.call->wait();
  EXPECT_EQ(status.code, 14);
  EXPECT_EQ(status.message, "etcdserver: no leader");
}

}  // namespace
}  // namespace keelson::rpc
