// Which evidence makes a peer active, and chooses its URL.
#include "raft/peer/peer_state.h"

#include <gtest/gtest.h>

#include "tests/raft/peer/test_member.h"
#include "tests/support/manual_clock.h"

namespace keelson::peer {
namespace {

class PeerStateTest : public testing::Test {
 protected:
  PeerStateTest() { peer_.set_urls({first_, second_}); }
  // As the pipeline reports it.
  void fail_request(const std::string& url) {
    peer_.mark_unreachable({{}, url});
    peer_.deactivate("write pipeline", "timed out");
  }

  const std::string first_ = "http://a:2380", second_ = "http://b:2380";
  tests::ManualClock clock_;
  tests::QuietLogger logger_;
  base::Registry registry_;
  MessageFilter filter_{MemberId(1)};
  const Context context_{
      {MemberId(1), kCluster, {}}, {}, {}, clock_, logger_, registry_, filter_, nullptr};
  PeerState peer_{context_, MemberId(2)};
};

TEST_F(PeerStateTest, ALateFailureChangesNothingWhileStreamsAreOpen) {
  peer_.set_incoming_stream(StreamKind::kMessages, first_);
  peer_.set_outgoing_stream(StreamKind::kAppends, true);
  peer_.activate();
  const base::MonotonicTime since = clock_.now();
  clock_.advance(std::chrono::seconds(5));
  fail_request(first_);
  EXPECT_EQ(peer_.active_since(), since);
  EXPECT_EQ(peer_.address()->url, first_);
}

TEST_F(PeerStateTest, AStreamInOneDirectionDoesNotOutweighAFailure) {
  for (const bool incoming : {true, false}) {
    peer_.set_incoming_stream(StreamKind::kMessages, incoming ? first_ : "");
    peer_.set_outgoing_stream(StreamKind::kMessages, !incoming);
    peer_.activate();
    fail_request(first_);
    EXPECT_EQ(peer_.active_since(), std::nullopt);
    EXPECT_EQ(peer_.address()->url, incoming ? first_ : second_);
  }
}

// The snapshot for a joining member went to its silent URL, and waited for minutes.
TEST_F(PeerStateTest, ARefusedStreamKeepsAUrlThatHasAcceptedARequest) {
  peer_.mark_reachable(second_);
  peer_.mark_refused({{}, second_});
  EXPECT_EQ(peer_.address()->url, second_);
}

// Such a URL may lead to this member itself, as the address of a container bridge does.
TEST_F(PeerStateTest, ARefusedStreamLeavesAnyOtherUrl) {
  peer_.mark_refused({{}, first_});
  EXPECT_EQ(peer_.address()->url, second_);

  peer_.mark_reachable(first_);
  peer_.mark_unreachable({{}, first_});
  peer_.mark_unreachable({{}, second_});
  peer_.mark_refused({{}, first_});
  EXPECT_EQ(peer_.address()->url, second_) << "it has failed since it accepted a request";
}

// A firewall may drop new connections, and leave open ones alone.
TEST_F(PeerStateTest, AResponseFromAnotherUrlOutweighsAStream) {
  peer_.set_incoming_stream(StreamKind::kMessages, first_);
  peer_.mark_reachable(second_);
  EXPECT_EQ(peer_.address()->url, second_);
}

}  // namespace
}  // namespace keelson::peer
