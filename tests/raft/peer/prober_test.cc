// A member whose clock is wrong is told of.
#include "raft/peer/prober.h"

#include <gtest/gtest.h>

#include "raft/peer/time_text.h"
#include "tests/support/manual_clock.h"
#include "tests/support/page_client.h"
#include "tests/support/quiet_logger.h"

namespace keelson::peer {
namespace {

class ProberTest : public testing::Test {
 protected:
  ProberTest() {
    state_->set_urls({"http://two:2380"});
    client_.page = [this](const base::HttpRequest& request, const auto& respond) {
      EXPECT_EQ(request.path, "/raft/probing");
      const base::WallTime theirs{clock_.wall().since_epoch + ahead_};
      respond({200, {}, R"({"OK":true,"Now":")" + time_text(theirs) + "\"}\n"});
    };
  }
  // Words on the clock since the last call, after one more probe.
  size_t warnings(base::Duration ahead, base::Duration later = std::chrono::minutes(1)) {
    ahead_ = ahead;
    clock_.advance(later);
    const size_t before = logger_.messages().size();
    prober_->tick(clock_.now());
    for (size_t i = before; i < logger_.messages().size(); ++i)
      EXPECT_EQ(logger_.messages()[i], "prober found high clock drift");
    return logger_.messages().size() - before;
  }

  tests::ManualClock clock_;
  tests::QuietLogger logger_;
  base::Registry metrics_;
  tests::PageClient client_;
  MessageFilter filter_{MemberId(1)};
  const Context context_{{MemberId(1), ClusterId(1), {}},
                         std::chrono::seconds(1),
                         clock_,
                         logger_,
                         metrics_,
                         filter_,
                         [] {},
                         &client_};
  const std::shared_ptr<PeerState> state_ = std::make_shared<PeerState>(context_, MemberId(2));
  const std::shared_ptr<Prober> prober_ = std::make_shared<Prober>(state_);
  base::Duration ahead_{0};
};

TEST_F(ProberTest, MoreThanASecondIsTooMuch) {
  EXPECT_EQ(warnings(std::chrono::milliseconds(900)), 0u);
  EXPECT_EQ(warnings(std::chrono::milliseconds(1100)), 1u);
  EXPECT_EQ(warnings(std::chrono::milliseconds(-1100)), 1u);
  EXPECT_EQ(warnings(std::chrono::hours(1), std::chrono::seconds(5)), 0u);  // not every time
}

}  // namespace
}  // namespace keelson::peer
