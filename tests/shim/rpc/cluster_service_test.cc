// The Cluster service and MoveLeader over a member that can have others.
#include "shim/rpc/cluster_service.h"

#include <gtest/gtest.h>

#include "api/proto/rpc.pb.h"
#include "backends/state/store/make_store.h"
#include "shim/os/system.h"
#include "shim/rpc/kv_service.h"
#include "shim/rpc/lease_service.h"
#include "shim/rpc/maintenance_service.h"
#include "shim/rpc/typed_method.h"
#include "tests/support/fake_call.h"
#include "tests/support/manual_clock.h"
#include "tests/support/members_log.h"
#include "tests/support/quiet_logger.h"
#include "tests/support/status.h"

namespace keelson::rpc {
namespace {

using transport::Status;

constexpr char kAdd[] = "/etcdserverpb.Cluster/MemberAdd";
constexpr char kPromote[] = "/etcdserverpb.Cluster/MemberPromote";
constexpr char kMoveLeader[] = "/etcdserverpb.Maintenance/MoveLeader";

class Services {
 public:
  explicit Services(bool learner) : log(learner), store_(make()) {
    add_kv_methods(table_, context_);
    add_lease_methods(table_, context_);
    add_cluster_methods(table_, context_);
    add_maintenance_methods(table_, context_);
    EXPECT_OK(store_->start());
    EXPECT_TRUE(store_->wait_ready(std::chrono::seconds(10)));
  }
  ~Services() { store_->stop(); }

  std::shared_ptr<tests::FakeCall> call(const std::string& path, std::string message) {
    auto call = std::make_shared<tests::FakeCall>();
    for (const transport::Method& method : table_.methods()) {
      if (method.path != path) continue;
      if (method.unary) {
        method.unary(call, std::move(message));
      } else {
        handlers_.push_back(method.open(call));
        handlers_.back()->on_message(std::move(message));
        handlers_.back()->on_half_close();
      }
      return call;
    }
    ADD_FAILURE() << "there is no " << path;
    call->finish({});
    return call;
  }
  Status status(const std::string& path, const google::protobuf::Message& request) {
    return call(path, request.SerializeAsString())->wait();
  }
  template <class Answer>
  Answer ask(const std::string& path, const google::protobuf::Message& request) {
    const auto made = call(path, request.SerializeAsString());
    const Status status = made->wait();
    EXPECT_EQ(status.code, 0) << path << ": " << status.message;
    Answer answer;
    EXPECT_TRUE(answer.ParseFromString(made->messages(1).at(0)));
    return answer;
  }

  tests::MembersLog log;

 private:
  std::unique_ptr<store::RunningStore> make() {
    store::StoreOptions options;
    options.name = "m1";
    options.members.make_id = [](const auto&, int64_t) { return MemberId(7); };
    return store::make_store(std::move(options), {log, clock_, threads_, logger_, metrics_});
  }

  tests::ManualClock clock_;
  os::SystemThreads threads_;
  os::OpenSslDigests digests_;
  tests::QuietLogger logger_;
  base::Registry metrics_;
  std::unique_ptr<store::RunningStore> store_;
  ServiceContext context_{store_->store(), store_->cluster(), {},      clock_,
                          logger_,         metrics_,          digests_};
  transport::MethodTable table_;
  std::vector<std::unique_ptr<transport::StreamHandler>> handlers_;
};

etcdserverpb::MemberAddRequest learner_at(const std::string& url) {
  etcdserverpb::MemberAddRequest out;
  out.add_peerurls(url);
  out.set_islearner(true);
  return out;
}

TEST(ClusterService, AMemberComesAndGoes) {
  Services services(false);
  const auto added =
      services.ask<etcdserverpb::MemberAddResponse>(kAdd, learner_at("http://two:2380"));
  EXPECT_EQ(added.header().cluster_id(), 0xc1u);
  EXPECT_EQ(added.header().member_id(), 1u);
  EXPECT_EQ(added.header().revision(), 0);
  EXPECT_EQ(added.header().raft_term(), 2u);
  EXPECT_EQ(added.member().id(), 7u);
  EXPECT_EQ(added.member().peerurls(0), "http://two:2380");
  EXPECT_TRUE(added.member().islearner());
  ASSERT_EQ(added.members_size(), 2);
  EXPECT_EQ(added.members(0).name(), "m1");
  etcdserverpb::MemberUpdateRequest update;
  update.set_id(7);
  update.add_peerurls("http://new:2380");
  const auto updated = services.ask<etcdserverpb::MemberUpdateResponse>(
      "/etcdserverpb.Cluster/MemberUpdate", update);
  EXPECT_EQ(updated.members(1).peerurls(0), "http://new:2380");
  services.log.view.matches = {{MemberId(1), Index(9)}, {MemberId(7), Index(9)}};
  etcdserverpb::MemberPromoteRequest promote;
  promote.set_id(7);
  EXPECT_FALSE(
      services.ask<etcdserverpb::MemberPromoteResponse>(kPromote, promote).members(1).islearner());
  etcdserverpb::MemberRemoveRequest remove;
  remove.set_id(7);
  const auto removed = services.ask<etcdserverpb::MemberRemoveResponse>(
      "/etcdserverpb.Cluster/MemberRemove", remove);
  EXPECT_EQ(removed.members_size(), 1);
  EXPECT_EQ(removed.header().raft_term(), 2u);
}

TEST(ClusterService, AStoredNameWithInvalidUtf8IsSentUnchanged) {
  const google::protobuf::LogSilencer quiet;
  etcdserverpb::MemberListResponse response;
  response.add_members()->set_name("\xff");
  tests::FakeCall call;
  respond(call, response);
  EXPECT_EQ(call.wait().code, 0);
  EXPECT_EQ(call.messages(), std::vector<std::string>{"\x12\x03\x12\x01\xff"});
}

TEST(ClusterService, UnknownAndMistypedFieldsAreNotRetained) {
  const std::string known = "\x08\x07\x12\x01u\x12\x01v";
  const std::string unknown = "\x78\x01\x7a\x01x\x7b\x7c", mistyped = "\x0a\x01x\x10\x01";
  tests::FakeCall call;
  etcdserverpb::MemberUpdateRequest request;
  ASSERT_TRUE(parse_request(call, MethodKind::kUnary, unknown + known + mistyped, request));
  EXPECT_EQ(request.SerializeAsString(), known);
}

TEST(ClusterService, ErrorsAreEtcds) {
  Services services(false);
  Status status = services.status(kAdd, etcdserverpb::MemberAddRequest());
  EXPECT_EQ(status.code, 3);
  EXPECT_EQ(status.message, "etcdserver: given member URLs are invalid");
  status = services.status(kPromote, etcdserverpb::MemberPromoteRequest());
  EXPECT_EQ(status.code, 5);
  EXPECT_EQ(status.message, "etcdserver: member not found");
  status = services.call(kAdd, std::string("\x0a\x01\xff", 3))->wait();
  EXPECT_EQ(status.code, 13);
  EXPECT_EQ(status.message,
            "grpc: error unmarshalling request: string field contains invalid UTF-8");
  status = services.call(kMoveLeader, "\xff")->wait();
  EXPECT_EQ(status.code, 13);
  etcdserverpb::MoveLeaderRequest move;
  status = services.status(kMoveLeader, move);
  EXPECT_EQ(status.code, 9);
  EXPECT_EQ(status.message, "etcdserver: bad leader transferee");
  move.set_targetid(1);
  EXPECT_FALSE(services.ask<etcdserverpb::MoveLeaderResponse>(kMoveLeader, move).has_header());
  services.log.lead(MemberId(7));
  status = services.status(kMoveLeader, move);
  EXPECT_EQ(status.code, 9);
  EXPECT_EQ(status.message, "etcdserver: not leader");
}

// Without a leader it says so, and goes on telling the rest.
TEST(ClusterService, StatusNamesTheLeader) {
  Services services(false);
  const auto ask = [&] {
    return services.ask<etcdserverpb::StatusResponse>("/etcdserverpb.Maintenance/Status",
                                                      etcdserverpb::StatusRequest());
  };
  services.log.lead(MemberId(7));
  EXPECT_EQ(ask().leader(), 7u);
  EXPECT_EQ(ask().errors_size(), 0);
  services.log.lead(MemberId());
  const auto status = ask();
  EXPECT_EQ(status.leader(), 0u);
  ASSERT_EQ(status.errors_size(), 1);
  EXPECT_EQ(status.errors(0), "etcdserver: no leader");
  EXPECT_EQ(status.raftindex(), status.raftappliedindex());
  EXPECT_EQ(status.raftterm(), 2u);
  EXPECT_FALSE(status.islearner());
}

TEST(ClusterService, ALearnerAnswersLittle) {
  Services services(true);
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  const auto refused = [&](const std::string& path, const google::protobuf::Message& request) {
    const Status status = services.status(path, request);
    return status.code == 9 && status.message == "etcdserver: rpc not supported for learner";
  };
  EXPECT_TRUE(refused("/etcdserverpb.KV/Range", range));
  EXPECT_TRUE(refused("/etcdserverpb.KV/RangeStream", range));
  EXPECT_TRUE(refused("/etcdserverpb.KV/Put", etcdserverpb::PutRequest()));
  EXPECT_TRUE(refused("/etcdserverpb.Cluster/MemberList", etcdserverpb::MemberListRequest()));
  EXPECT_TRUE(refused("/etcdserverpb.Lease/LeaseKeepAlive", etcdserverpb::LeaseKeepAliveRequest()));
  EXPECT_TRUE(refused(kMoveLeader, etcdserverpb::MoveLeaderRequest()));
  range.set_serializable(true);
  services.ask<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", range);
  EXPECT_TRUE(refused("/etcdserverpb.KV/RangeStream", range));
  EXPECT_TRUE(services
                  .ask<etcdserverpb::StatusResponse>("/etcdserverpb.Maintenance/Status",
                                                     etcdserverpb::StatusRequest())
                  .islearner());
  EXPECT_FALSE(refused("/etcdserverpb.Maintenance/Snapshot", etcdserverpb::SnapshotRequest()));
  EXPECT_FALSE(refused("/etcdserverpb.Maintenance/Defragment", etcdserverpb::DefragmentRequest()));
}

}  // namespace
}  // namespace keelson::rpc
