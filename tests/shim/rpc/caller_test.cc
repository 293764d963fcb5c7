// Who asks reaches the store with every request on keys, however long its answer takes.
#include <gtest/gtest.h>

#include <functional>
#include <utility>
#include <vector>

#include "api/proto/rpc.pb.h"
#include "shim/os/system.h"
#include "shim/rpc/kv_service.h"
#include "shim/rpc/lease_service.h"
#include "shim/rpc/maintenance_service.h"
#include "tests/shim/rpc/stub_store.h"
#include "tests/shim/watch/fake_store.h"
#include "tests/support/fake_call.h"
#include "tests/support/manual_clock.h"
#include "tests/support/quiet_logger.h"

namespace keelson::rpc {
namespace {

// Looks at the caller when it answers, which is after the service has returned.
class AskingStore : public StubStore {
 public:
  void range(const model::RangeRequest& request, base::Done<model::Reply> done) override {
    later([this, &request, done = std::move(done)]() mutable {
      note(*request.caller);
      std::move(done)({});
    });
  }
  void range_stream(const model::RangeRequest& request, base::Done<CursorReply> done) override {
    later([this, &request, done = std::move(done)]() mutable {
      note(*request.caller);
      std::move(done)({model::Error::kCompacted, nullptr});
    });
  }
  void propose(model::Command command, base::Done<model::Reply> done) override {
    later([this, command = std::move(command), done = std::move(done)]() mutable {
      note(command.caller);
      std::move(done)({});
    });
  }
  std::vector<std::string> answer_all() {
    for (auto& answer : std::exchange(waiting_, {})) std::move(answer)();
    return std::exchange(callers_, {});
  }

 private:
  void later(absl::AnyInvocable<void() &&> answer) { waiting_.push_back(std::move(answer)); }
  void note(const model::Caller& caller) {
    callers_.push_back(caller.peer->address + " " + caller.peer->common_name);
  }
  std::vector<absl::AnyInvocable<void() &&>> waiting_;
  std::vector<std::string> callers_;
};

TEST(Caller, ReachesTheStoreWithEveryRequestOnKeys) {
  AskingStore store;
  watch::FakeCluster cluster;
  tests::ManualClock clock;
  tests::QuietLogger logger;
  base::Registry metrics;
  os::OpenSslDigests digests;
  ServiceContext context{store, cluster, {}, clock, logger, metrics, digests};
  transport::MethodTable table;
  add_kv_methods(table, context);
  add_lease_methods(table, context);
  add_maintenance_methods(table, context);

  etcdserverpb::RangeRequest range;
  range.set_key("k");
  etcdserverpb::PutRequest put;
  put.set_key("k");
  etcdserverpb::DeleteRangeRequest removal;
  removal.set_key("k");
  etcdserverpb::AlarmRequest alarm;
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.set_alarm(etcdserverpb::NOSPACE);
  const std::vector<std::pair<std::string, std::string>> requests = {
      {"KV/Range", range.SerializeAsString()},
      {"KV/RangeStream", range.SerializeAsString()},
      {"KV/Put", put.SerializeAsString()},
      {"KV/DeleteRange", removal.SerializeAsString()},
      {"KV/Txn", ""},
      {"KV/Compact", ""},
      {"Lease/LeaseGrant", ""},
      {"Lease/LeaseRevoke", ""},
      {"Maintenance/Alarm", alarm.SerializeAsString()}};
  for (const auto& [name, message] : requests) {
    for (const transport::Method& method : table.methods()) {
      if (method.path != "/etcdserverpb." + name) continue;
      auto call = std::make_shared<tests::FakeCall>(transport::Metadata{},
                                                    transport::Peer{"10.0.0.1:5", true, name});
      std::unique_ptr<transport::StreamHandler> handler;
      if (method.unary) {
        method.unary(std::move(call), message);
      } else {
        handler = method.open(std::move(call));
        handler->on_message(message);
        handler->on_half_close();
      }
      EXPECT_EQ(store.answer_all(), std::vector<std::string>{"10.0.0.1:5 " + name});
    }
  }
}

}  // namespace
}  // namespace keelson::rpc
