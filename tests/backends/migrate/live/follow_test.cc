// How following ends, by an operator's orders.
#include "backends/migrate/live/follow.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "shim/os/system.h"
#include "tests/backends/migrate/live/fake_server.h"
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
  void not_yet(const std::string&) override {}
  void tell(const Progress& progress) override {
    if (progress.replayed > 0 && !std::exchange(following, true)) then();
  }
  void rest(base::Duration) override {}

  bool following = false;
  std::function<void()> then = [] {};

 private:
  tests::ManualClock& clock_;
};

class FollowTest : public testing::Test {
 protected:
  std::string run(bool disable_auth = false) {
    return error_message(follow({server_.dial(), "old", "new", disable_auth}, source_, person_,
                                {clock_, threads_}, report_));
  }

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

TEST_F(FollowTest, RefusesAnOpenDestinationUnlessTold) {
  source_.auth = {true, 7};
  EXPECT_THAT(run(), testing::HasSubstr("authentication is enabled at old but not at new"));
  EXPECT_FALSE(person_.following);
  EXPECT_EQ(run(true), "");
}

TEST_F(FollowTest, NoticesAuthEnabledDuringTheMigration) {
  person_.then = [&] { source_.auth = {true, 7}; };
  EXPECT_THAT(run(), testing::HasSubstr("authentication is enabled at old but not at new"));
}

TEST_F(FollowTest, NoticesPermissionsChangedDuringTheMigration) {
  source_.auth = server_.auth = {true, 7};
  person_.then = [&] { ++source_.auth.revision; };
  EXPECT_THAT(run(), testing::HasSubstr("the auth revision is 8 at old and 7 at new"));
}

}  // namespace
}  // namespace keelson::migrate::live
