// How following ends, by an operator's orders.
#include "cli/migrate/live/follow.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "shim/os/system.h"
#include "tests/cli/migrate/live/fake_server.h"
#include "tests/support/manual_clock.h"

namespace keelson::migrate::live {
namespace {

// Cuts over once all is replayed; time passes with every question.
class Impatient final : public Operator {
 public:
  explicit Impatient(tests::ManualClock& clock) : clock_(clock) {}
  Order order() override {
    clock_.advance(std::chrono::milliseconds(300));
    return following ? Order::kCutOver : Order::kFollow;
  }
  void not_yet(const std::string&) override { postponed = true; }
  void tell(const Progress& progress) override {
    if (progress.replayed > 0 && !std::exchange(following, true)) then();
  }
  void rest(base::Duration) override {}

  bool following = false, postponed = false;
  std::function<void()> then = [] {};

 private:
  tests::ManualClock& clock_;
};

class FollowTest : public testing::Test {
 protected:
  std::string run() {
    return error_message(follow({server_.dial(), "old", "new", auth_}, source_, person_,
                                {clock_, threads_}, report_));
  }
  AuthData snapshot(const AuthData& of) {
    ++snapshots_;
    return of;
  }
  void add_user(const std::string& name) {
    apply_change({model::AuthChange::Kind::kAddUser, name}, source_.auth);
  }

  int snapshots_ = 0;
  std::string notes_;
  AuthOptions auth_{.read_source = [this] { return snapshot(source_.auth); },
                    .read_destination = [this] { return snapshot(server_.auth); },
                    .note = [this](const std::string& note) { notes_ += note; }};
  FakeOrigin source_;
  FakeServer server_;
  tests::ManualClock clock_;
  os::SystemThreads threads_;
  Impatient person_{clock_};
  Report report_;
};

TEST_F(FollowTest, EndsWhenBothAreEqual) {
  EXPECT_EQ(run(), "");
  EXPECT_EQ(report_.revision, 10);
  EXPECT_EQ(snapshots_, 0);
}

// Both were compared at the last revision that was replayed. What came behind it at the destination
// was not looked at: keys that went with a lease which expired there were missing, and all was
// well.
TEST_F(FollowTest, ADestinationThatWentOnByItselfIsNotEqual) {
  person_.then = [&] { server_.revision = 11; };
  EXPECT_EQ(run(),
            "new: revision is 11 instead of 10: another client has written to the destination, or "
            "a lease expired there");
}

TEST_F(FollowTest, ProtectsAnOpenDestinationBeforeReplayingUnlessTold) {
  source_.auth = only_root(true);
  auth_.keep_disabled = true;
  EXPECT_EQ(run(), "");
  EXPECT_TRUE(server_.auth.users == source_.auth.users && !server_.auth.status.enabled);
  auth_.keep_disabled = person_.following = false;
  person_.then = [&] { EXPECT_TRUE(server_.auth.status.enabled); };
  EXPECT_EQ(run(), "");
  EXPECT_THAT(notes_, testing::HasSubstr("enabled authentication at the destination"));
}

TEST_F(FollowTest, RefusesADestinationWithoutTheAuthServiceUnlessTold) {
  source_.auth = only_root(true);
  server_.auth = {};
  EXPECT_THAT(run(), testing::HasSubstr("has no Auth service"));
  auth_.keep_disabled = true;
  EXPECT_EQ(run(), "");
}

TEST_F(FollowTest, EqualAuthRevisionsDoNotProveEqualPasswords) {
  source_.auth = server_.auth = only_root(true);
  source_.auth.users["root"].password_hash = "new";
  EXPECT_EQ(run(), "");
  EXPECT_EQ(server_.auth.users["root"].password_hash, "new");
  EXPECT_EQ(snapshots_, 3) << "one of each server, and one to verify; none at the cutover";
}

TEST_F(FollowTest, TheCutoverReplicatesADeferredChangeDespiteALostResponse) {
  source_.auth = server_.auth = only_root(true);
  auth_.read_source = [&] {
    clock_.advance(std::chrono::minutes(1));
    if (person_.following) server_.fates = {Fate::kLostAfter};
    return source_.auth;
  };
  person_.then = [&] { add_user("ann"); };
  EXPECT_EQ(run(), "");
  EXPECT_TRUE(server_.auth.users == source_.auth.users);
}

TEST_F(FollowTest, ContinuingAuthChangesPostponeTheCutover) {
  source_.auth = server_.auth = only_root(true);
  auth_.read_source = [&] {
    AuthData copy = snapshot(source_.auth);
    if (!person_.postponed && snapshots_ < 100) add_user(std::to_string(snapshots_));
    return copy;
  };
  EXPECT_EQ(run(), "");
  EXPECT_TRUE(person_.postponed && server_.auth.users == source_.auth.users);
}

TEST_F(FollowTest, DisablesAuthOnlyAfterSeeingTheSourceDoSo) {
  source_.auth = only_root(false);
  add_user("ann");
  server_.auth = only_root(true);
  EXPECT_EQ(run(), "");
  EXPECT_EQ(server_.auth.status, only_root(true).status);
  EXPECT_THAT(notes_, testing::HasSubstr("keeps its own users"));
  source_.auth.status.enabled = true;
  person_.following = false;
  person_.then = [&] { apply_change({model::AuthChange::Kind::kDisable}, source_.auth); };
  EXPECT_EQ(run(), "");
  EXPECT_FALSE(server_.auth.status.enabled);
}

TEST_F(FollowTest, EnablesAuthAgainIfSomebodyDisablesItAtTheDestination) {
  source_.auth = server_.auth = only_root(true);
  person_.then = [&] { apply_change({model::AuthChange::Kind::kDisable}, server_.auth); };
  EXPECT_EQ(run(), "");
  EXPECT_TRUE(server_.auth.status.enabled);
}

TEST_F(FollowTest, DeletesNeitherItsOwnUserNorThoseOfAnUnrelatedServer) {
  source_.auth = server_.auth = only_root(true);
  server_.auth.users["admin"] = {"hash", false, {"root"}};
  source_.difference = "differs";
  EXPECT_EQ(run(), "new differs");
  source_.difference.clear();
  auth_.destination_user = "admin";
  EXPECT_THAT(run(), testing::HasSubstr("--to-user is not one of them"));
  EXPECT_TRUE(server_.auth.users.contains("admin"));
}

TEST_F(FollowTest, DoesNotLockItselfOutOfTheDestination) {
  source_.auth = only_root(true);
  add_user("ann");
  auth_.destination_user = "ann";
  EXPECT_THAT(run(), testing::HasSubstr("lacks the root role"));
  auth_.destination_user.clear();
  auth_.anonymous_at_destination = true;
  EXPECT_THAT(run(), testing::HasSubstr("no credentials for the destination"));
  EXPECT_TRUE(server_.auth.users.empty() && !server_.auth.status.enabled);
  auth_.keep_disabled = true;
  EXPECT_EQ(run(), "");
}

}  // namespace
}  // namespace keelson::migrate::live
