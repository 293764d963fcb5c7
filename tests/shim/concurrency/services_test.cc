// Orders of events that a network client cannot arrange. compat/services compares with etcd.
#include "shim/concurrency/services.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/proto/v3election.pb.h"
#include "api/proto/v3lock.pb.h"
#include "backends/memory/memory_log.h"
#include "backends/state/store/make_store.h"
#include "shim/os/system.h"
#include "shim/rpc/kv_service.h"
#include "shim/rpc/lease_service.h"
#include "tests/support/fake_call.h"
#include "tests/support/quiet_logger.h"

namespace keelson::concurrency {
namespace {

class LockServicesTest : public testing::Test {
 protected:
  static constexpr LeaseId kLeases = 9;

  struct Rpc {
    std::shared_ptr<tests::FakeCall> call = std::make_shared<tests::FakeCall>();
    std::unique_ptr<transport::StreamHandler> handler;

    int code() const { return call->wait().code; }
    void cancel() const {
      call->cancel();
      handler->on_end();
    }
  };

  void SetUp() override {
    store_->set_event_sink(&hub_);
    rpc::add_kv_methods(table_, context_);
    rpc::add_lease_methods(table_, context_);
    services_.emplace(table_, context_, hub_, threads_);
    ASSERT_TRUE(store_->start().ok() && store_->wait_ready(std::chrono::seconds(30)));
    for (LeaseId id = 1; id <= kLeases; ++id) {
      etcdserverpb::LeaseGrantRequest grant;
      grant.set_id(id);
      grant.set_ttl(600);
      ASSERT_EQ(send("/LeaseGrant", grant).code(), 0);
    }
  }
  void TearDown() override {
    services_->stop();
    hub_.stop();
    store_->stop();
  }

  Rpc send(std::string_view name, const google::protobuf::Message& request, bool gone = false) {
    Rpc out;
    if (gone) out.call->cancel();
    for (const transport::Method& method : table_.methods()) {
      if (!method.path.ends_with(name)) continue;
      if (method.unary) method.unary(out.call, request.SerializeAsString());
      if (method.open) out.handler = method.open(out.call);
    }
    if (out.handler != nullptr) out.handler->on_message(request.SerializeAsString());
    return out;
  }
  Rpc lock(LeaseId lease, bool gone = false) {
    v3lockpb::LockRequest request;
    request.set_name("job");
    request.set_lease(lease);
    return send("/Lock", request, gone);
  }
  void unlock(LeaseId lease) {
    v3lockpb::UnlockRequest request;
    request.set_key("job/" + std::to_string(lease));
    EXPECT_EQ(send("/Unlock", request).code(), 0);
  }
  // Each round trip through the worker and the log lets earlier calls take a step.
  void settle() {
    for (int i = 0; i < 5; ++i) unlock(0);
  }
  std::string keys() {
    etcdserverpb::RangeRequest request;
    request.set_key("job/");
    request.set_range_end("job0");
    etcdserverpb::RangeResponse response;
    EXPECT_TRUE(response.ParseFromString(send("/Range", request).call->messages(1).at(0)));
    std::string out;
    for (const auto& kv : response.kvs()) out += kv.key();
    return out;
  }

  os::SystemClock clock_;
  os::SystemThreads threads_;
  os::OpenSslDigests digests_;
  base::SeededRandom random_{1};
  tests::QuietLogger logger_;
  base::Registry metrics_;
  memory::MemoryLog log_{
      {.cluster = ClusterId(1), .member = MemberId(1), .peer_urls = {"http://127.0.0.1:2380"}},
      threads_};
  std::unique_ptr<store::RunningStore> store_ =
      store::make_store({}, {log_, clock_, threads_, logger_, metrics_});
  watch::Hub hub_{{store_->store(), store_->cluster(), clock_, random_, metrics_}, {}};
  rpc::ServiceContext context_{store_->store(), store_->cluster(), {},      clock_,
                               logger_,         metrics_,          digests_};
  transport::MethodTable table_;
  std::optional<Services> services_;
};

TEST_F(LockServicesTest, ReleasesALockWhoseClientIsAlreadyGone) {
  EXPECT_GT(lock(1, /*gone=*/true).code(), 0);
  EXPECT_EQ(keys(), "");
}

TEST_F(LockServicesTest, KeepsAHeldLockWhenASecondCallIsCancelled) {
  ASSERT_EQ(lock(1).code(), 0);
  EXPECT_GT(lock(1, /*gone=*/true).code(), 0);
  EXPECT_EQ(keys(), "job/1");
}

TEST_F(LockServicesTest, RetryWinsWhetherItPrecedesOrFollowsTheCancellation) {
  hub_.start(threads_);
  for (const bool precedes : {true, false}) {
    ASSERT_EQ(lock(1).code(), 0);
    const Rpc first = lock(2);
    settle();
    if (!precedes) first.cancel();
    const Rpc retry = lock(2);
    if (precedes) first.cancel();
    EXPECT_GT(first.code(), 0);
    unlock(1);
    EXPECT_EQ(retry.code(), 0);
    EXPECT_EQ(keys(), "job/2");
    unlock(2);
  }
}

TEST_F(LockServicesTest, WaiterWinsAfterTheReleaseWasCompacted) {
  ASSERT_EQ(lock(1).code(), 0);
  const Rpc waiter = lock(2);
  settle();
  unlock(1);
  const Rpc later = lock(3);
  settle();
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(store_->store().published_revision());
  ASSERT_EQ(send("/Compact", compaction).code(), 0);
  hub_.start(threads_);  // creates the waiter's watches only now
  EXPECT_EQ(waiter.code(), 0);
  EXPECT_FALSE(later.call->finished());
}

TEST_F(LockServicesTest, StopEndsCallsInEveryState) {
  hub_.start(threads_);
  ASSERT_EQ(lock(1).code(), 0);
  std::vector<Rpc> calls;
  calls.push_back(send("/Observe", v3electionpb::LeaderRequest()));
  for (LeaseId lease = 2; lease <= kLeases; ++lease) {
    calls.push_back(lock(lease));
    if (lease % 2 == 0) unlock(0);
  }
  services_->stop();
  calls.push_back(lock(2));
  for (const Rpc& ended : calls) {
    EXPECT_EQ(ended.call->wait().message, "etcdserver: server stopped");
    ended.cancel();
  }
  EXPECT_EQ(keys(), "job/1");
}

}  // namespace
}  // namespace keelson::concurrency
