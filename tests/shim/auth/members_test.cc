// Logins and tokens on two members of one log, with the lag and the clocks under control.
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "api/proto/rpc.pb.h"
#include "backends/state/engine/engine.h"
#include "shim/auth/authenticator.h"
#include "shim/os/posix_file.h"
#include "shim/rpc/auth_service.h"
#include "shim/rpc/kv_service.h"
#include "shim/rpc/lease_service.h"
#include "tests/backends/state/store/harness.h"
#include "tests/backends/state/store/shared_log.h"
#include "tests/support/fake_call.h"
#include "tests/support/temp_folder.h"

namespace keelson::auth {
namespace {

using namespace std::chrono_literals;
using CallPtr = std::shared_ptr<tests::FakeCall>;
using store::Harness;
using store::SharedLog;

constexpr char kInvalidToken[] = "etcdserver: invalid auth token";
constexpr char kNoUser[] = "etcdserver: user name is empty";

// The request of a method such as "KV/Put", from Protobuf's text format.
std::string encode_request(std::string method, const std::string& text) {
  using namespace google::protobuf;
  method[method.find('/')] = '.';
  const Descriptor* type =
      DescriptorPool::generated_pool()->FindMethodByName("etcdserverpb." + method)->input_type();
  const std::unique_ptr<Message> request(
      MessageFactory::generated_factory()->GetPrototype(type)->New());
  EXPECT_TRUE(TextFormat::ParseFromString(text, request.get())) << text;
  return request->SerializeAsString();
}

CallPtr with_token(const std::string& token) {
  return std::make_shared<tests::FakeCall>(transport::Metadata{{"token", token}});
}

CallPtr with_certificate(const std::string& name, transport::Metadata metadata = {}) {
  return std::make_shared<tests::FakeCall>(std::move(metadata), transport::Peer{"", true, name});
}

// Checking a JWT reads the wall time, so a test can act in the middle of that check.
struct HookedClock final : tests::ManualClock {
  base::WallTime wall() const override {
    if (armed.exchange(false)) hook();
    return ManualClock::wall();
  }
  std::function<void()> hook;
  mutable std::atomic<bool> armed = false;
};

struct TestMember {
  TestMember(SharedLog& shared, uint64_t id, const std::string& token_flag)
      : authenticator({token_flag, 60s, 4, true},
                      {clock, threads, digests, *files, random, logger, metrics}),
        log(shared, MemberId(id)) {
    authenticator.set_store(harness.store());
    context.authenticator = &authenticator;
    rpc::add_auth_methods(table, context);
    rpc::add_kv_methods(table, context);
    rpc::add_lease_methods(table, context);
    harness.start();
  }
  ~TestMember() {
    authenticator.stop();
    harness.running->stop();
  }

  store::StoreOptions store_options() {
    store::StoreOptions options = store::plain_options();
    options.simple_tokens = authenticator.simple_tokens();
    return options;
  }
  const transport::Method& method(const std::string& name) const {
    return *std::ranges::find(table.methods(), "/etcdserverpb." + name, &transport::Method::path);
  }
  CallPtr start(CallPtr call, const std::string& name, const std::string& request) const {
    method(name).unary(call, encode_request(name, request));
    return call;
  }
  // The error text; "" for success.
  std::string get(CallPtr call) const {
    return start(std::move(call), "KV/Range", "key:'a'")->wait().message;
  }
  void as_root(const std::string& name, const std::string& request) const {
    EXPECT_EQ(start(with_certificate("root"), name, request)->wait().message, "") << name;
  }
  CallPtr start_login() const {
    return start(with_certificate(""), "Auth/Authenticate", "name:'ann' password:'pw'");
  }
  std::string login() const {
    etcdserverpb::AuthenticateResponse response;
    EXPECT_TRUE(response.ParseFromString(start_login()->messages(1).at(0)));
    return response.token();
  }
  // Lags behind everything that is written from now on.
  void lag() {
    as_root("Auth/AuthStatus", "");
    log.lag();
  }

  HookedClock clock;
  os::SystemThreads threads;
  os::OpenSslDigests digests;
  const std::unique_ptr<base::FileSystem> files = os::make_posix_file_system();
  base::SeededRandom random{1};
  tests::QuietLogger logger;
  base::Registry metrics;
  Authenticator authenticator;
  SharedLog::Process log;
  Harness harness{log, store_options()};
  rpc::ServiceContext context{
      harness.store(), harness.running->cluster(), {}, clock, logger, metrics, digests};
  transport::MethodTable table;
};

// User ann may read and write the key "a".
struct TwoMembers {
  explicit TwoMembers(const std::string& token_flag = "simple")
      : first(shared, 1, token_flag), second(shared, 2, token_flag) {
    first.as_root("Auth/UserAdd", "name:'root' options{no_password:true}");
    first.as_root("Auth/UserGrantRole", "user:'root' role:'root'");
    first.as_root("Auth/UserAdd", "name:'ann' password:'pw'");
    first.as_root("Auth/RoleAdd", "name:'a'");
    first.as_root("Auth/RoleGrantPermission", "name:'a' perm{permType:READWRITE key:'a'}");
    first.as_root("Auth/UserGrantRole", "user:'ann' role:'a'");
  }
  std::string enable_and_login() const {
    first.as_root("Auth/AuthEnable", "");
    return first.login();
  }
  SharedLog shared;
  TestMember first, second;
};

std::string jwt_flag() {
  const std::string path = tests::temp_folder("jwt") + "/secret";
  std::ofstream(path) << "the shared secret";
  return "jwt,sign-method=HS256,ttl=60s,priv-key=" + path;
}

TEST(Members, ATokenWorksOnAMemberThatHasNotSeenAuthEnabled) {
  for (const std::string& flag : {std::string("simple"), jwt_flag()}) {
    TwoMembers cluster(flag);
    cluster.second.lag();
    const CallPtr put =
        cluster.second.start(with_token(cluster.enable_and_login()), "KV/Put", "key:'a'");
    cluster.second.log.go_on();
    EXPECT_EQ(put->wait().message, "") << flag;
  }
}

TEST(Members, ATokenWorksOnAMemberThatAppliesAuthEnableWhileItChecksTheToken) {
  TwoMembers cluster(jwt_flag());
  TestMember& member = cluster.second;
  member.lag();
  const std::string token = cluster.enable_and_login();
  member.clock.hook = [&member] {
    member.log.go_on();
    while (!member.harness.store().auth_required()) std::this_thread::yield();
  };
  member.clock.armed = true;
  const Identity identity = member.authenticator.identify({token, {}}, Requirement::kUser);
  EXPECT_FALSE(member.clock.armed);
  EXPECT_FALSE(identity.accepted() && identity.user.empty()) << "it was taken for anonymous";
}

TEST(Members, AStreamHoldsItsMessagesUntilTheTokenArrives) {
  TwoMembers cluster;
  cluster.enable_and_login();
  cluster.second.lag();
  const std::string token = cluster.first.login(), name = "Lease/LeaseKeepAlive";
  const CallPtr ended = with_token(token), call = with_token(token);
  const auto abandoned = cluster.second.method(name).open(ended);
  abandoned->on_message("");
  abandoned->on_end();
  const auto stream = cluster.second.method(name).open(call);
  for (const char* request : {"ID:1", "ID:2"}) stream->on_message(encode_request(name, request));
  stream->on_half_close();
  cluster.second.log.go_on();
  EXPECT_EQ(call->wait().message, "");
  EXPECT_EQ(call->messages().size(), 2);
  EXPECT_TRUE(ended->messages().empty());
  stream->on_end();
}

TEST(Members, AReadIsCheckedAgainstTheStateAfterItsBarrier) {
  struct Case {
    const char *method, *request, *error;
  };
  for (const Case& each : {Case{"Auth/RoleAdd", "name:'unrelated'", ""},
                           {"Auth/RoleDelete", "role:'a'", "etcdserver: permission denied"},
                           {"Auth/UserChangePassword", "name:'ann' password:'new'", kInvalidToken},
                           {"Auth/UserDelete", "name:'ann'", kInvalidToken}}) {
    TwoMembers cluster;
    const std::string token = cluster.enable_and_login();
    cluster.second.lag();
    cluster.first.as_root(each.method, each.request);
    const CallPtr range = cluster.second.start(with_token(token), "KV/Range", "key:'a'");
    const CallPtr txn =
        cluster.second.start(with_token(token), "KV/Txn", "success{request_range{key:'a'}}");
    cluster.second.log.go_on();
    EXPECT_EQ(range->wait().message, each.error) << each.method;
    EXPECT_EQ(txn->wait().message, each.error) << each.method;
  }
}

// Any auth change that the member had not applied yet failed the write.
TEST(Members, AWriteIsCheckedAgainstTheStateAtItsPlaceInTheLog) {
  struct Case {
    const char *method, *request, *error;
  };
  for (const Case& each : {Case{"Auth/RoleAdd", "name:'unrelated'", ""},
                           {"Auth/RoleDelete", "role:'a'", "etcdserver: permission denied"},
                           {"Auth/UserChangePassword", "name:'ann' password:'new'", kInvalidToken},
                           {"Auth/UserDelete", "name:'ann'", kInvalidToken}}) {
    TwoMembers cluster;
    const std::string token = cluster.enable_and_login();
    cluster.second.lag();
    cluster.first.as_root(each.method, each.request);
    const CallPtr put = cluster.second.start(with_token(token), "KV/Put", "key:'a'");
    cluster.second.log.go_on();
    EXPECT_EQ(put->wait().message, each.error) << each.method;
    EXPECT_EQ(cluster.second.harness.store().published_revision(), *each.error == 0 ? 2 : 1);
  }
}

TEST(Members, ALoginThatAPasswordChangeOvertakesGetsNoToken) {
  TwoMembers cluster;
  cluster.enable_and_login();
  cluster.second.lag();
  // The callback runs between the login's read barrier and its password check.
  store::Awaited<bool> changed;
  const auto change_password = [&] {
    if (changed.ready()) return false;
    cluster.first.as_root("Auth/UserChangePassword", "name:'ann' password:'new'");
    changed.done()(true);
    return false;
  };
  const auto entries = cluster.shared.count<model::AuthRequest>();
  store::Awaited<model::Reply> login;
  cluster.second.authenticator.login({"ann", "pw", change_password}, login.done());
  Harness::eventually([&] { return cluster.shared.count<model::AuthRequest>() == entries + 2; });
  cluster.second.log.go_on();
  EXPECT_EQ(login.get().error, model::Error::kAuthFailed);
}

TEST(Members, UseExtendsASimpleTokenButNotAJwt) {
  for (const std::string& flag : {std::string("simple"), jwt_flag()}) {
    TwoMembers cluster(flag);
    const std::string token = cluster.enable_and_login();
    const auto get_after = [&](base::Duration time) {
      cluster.first.clock.advance(time);
      return cluster.first.get(with_token(token));
    };
    EXPECT_EQ(get_after(59s), "");
    EXPECT_EQ(get_after(59s), flag == "simple" ? "" : kInvalidToken);
    EXPECT_EQ(get_after(61s), kInvalidToken);
  }
}

TEST(Members, NeitherReplayNorEnablingAgainRevivesASimpleToken) {
  TwoMembers cluster;
  const std::string token = cluster.enable_and_login();
  EXPECT_EQ(TestMember(cluster.shared, 3, "simple").get(with_token(token)), kInvalidToken);
  cluster.first.as_root("Auth/AuthDisable", "");
  EXPECT_EQ(cluster.first.get(with_token(token)), "");
  cluster.enable_and_login();
  EXPECT_EQ(cluster.first.get(with_token(token)), kInvalidToken);
}

// A store from etcd with auth enabled, in which only root may write the key of lease 7. An SQL log
// loads it with unchecked writes (backends/contract/formats/auth_rows.h).
class MigratedRows final : public backends::CheckpointReader {
 public:
  explicit MigratedRows(Index last) {
    using Kind = model::AuthRequest::Kind;
    apply(store::command_of(model::LeaseGrantRequest{.ttl = 60, .id = 7}));
    apply(store::put_command("k", "v", 7));
    apply(store::command_of(model::AuthRequest{Kind::kUserAdd, "\n\4root"}));
    apply(store::command_of(model::AuthRequest{Kind::kUserGrantRole, "\n\4root\22\4root"}));
    apply(store::command_of(model::AuthRequest{Kind::kEnable, ""}));
    while (index() < last) apply({});
  }
  Index index() const override { return engine_.applied_index(); }
  Term term() const override { return Term(1); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override {
    engine_.checkpoint()->rows(bucket, visit);
  }

 private:
  void apply(const model::Command& command) {
    engine_.apply(command, Index(index().value() + 1), term(), {});
    engine_.publish();
  }
  engine::Engine engine_{engine::EngineOptions()};
};

TEST(Members, ASnapshotDropsTokensAndUncheckedWritesGiveNoAccess) {
  TwoMembers cluster;
  const std::string token = cluster.enable_and_login();
  TestMember& member = cluster.first;
  MigratedRows rows(member.log.status().last);
  member.log.install(rows, true);
  member.as_root("Lease/LeaseGrant", "TTL:60");  // applied after the snapshot
  ASSERT_EQ(member.harness.put("unchecked", "v").error, model::Error::kNone);
  EXPECT_EQ(member.get(with_token(token)), kInvalidToken);
  EXPECT_EQ(member.start(with_certificate(""), "KV/Put", "key:'k'")->wait().message, kNoUser);
  EXPECT_EQ(member.start(with_certificate("ann"), "Lease/LeaseRevoke", "ID:7")->wait().message,
            "etcdserver: permission denied");
  member.as_root("Lease/LeaseRevoke", "ID:7");
}

// An etcd member that issues JWTs logs its logins with an empty token prefix.
TEST(Members, ALoginWithoutAPrefixCreatesNoToken) {
  TwoMembers cluster;
  cluster.enable_and_login();
  const model::AuthRequest login{model::AuthRequest::Kind::kAuthenticate, "\n\3ann"};
  const model::Reply reply = cluster.first.harness.propose(store::command_of(login)).get();
  EXPECT_EQ(reply.error, model::Error::kNone);
  EXPECT_EQ(reply.body, "");
}

TEST(Members, ACertificateCountsOnlyWithoutATokenOrTheGateway) {
  TwoMembers cluster;
  cluster.enable_and_login();
  EXPECT_EQ(cluster.first.get(with_certificate("ann")), "");
  EXPECT_EQ(cluster.first.get(with_certificate("ann", {{"token", ""}})), kInvalidToken);
  EXPECT_EQ(cluster.first.get(with_certificate("ann", {{"grpcgateway-accept", ""}})), kNoUser);
}

TEST(Members, ShutdownEndsARequestThatWaitsForItsToken) {
  TwoMembers cluster;
  cluster.second.lag();
  const CallPtr put =
      cluster.second.start(with_token(cluster.enable_and_login()), "KV/Put", "key:'a'");
  cluster.second.authenticator.stop();
  cluster.second.harness.running->stop();
  EXPECT_EQ(put->wait().message, "etcdserver: server stopped");
}

TEST(Members, AnInvalidTokenFlagPreventsEnablingAuth) {
  const TwoMembers cluster("jwt,sign-method=RS256");
  EXPECT_EQ(cluster.first.start(with_certificate(""), "Auth/AuthEnable", "")->wait().message,
            text_of(model::Error::kBadTokenOptions));
}

}  // namespace
}  // namespace keelson::auth
