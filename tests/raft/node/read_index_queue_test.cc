// ReadIndex responses that arrive after a retry.
#include "raft/node/read_index_queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/raft_member.h"
#include "tests/support/seeded_random.h"

namespace keelson::node {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr MemberId kSelf{1}, kLeader{2};

// The reads of a follower, whose leader responds late.
class ReadIndexQueueTest : public testing::Test {
 protected:
  ReadIndexQueueTest() : raft_(config(), restored(), random_) {
    core::Message heartbeat;
    heartbeat.type = core::MessageType::kHeartbeat;
    heartbeat.from = kLeader;
    heartbeat.to = kSelf;
    heartbeat.term = Term(2);
    raft_.step(std::move(heartbeat));
    raft_.output();
  }

  static core::Config config() {
    core::Config out;
    out.self = kSelf;
    return out;
  }

  static core::RestoredState restored() {
    tests::RaftDisk disk = tests::bootstrapped_disk(3);
    disk.store = Index(3);
    disk.state.commit = Index(3);
    return disk.restored(core::Members({{1, 2, 3}, {}, {}, {}}));
  }

  void add(std::string name) {
    reads_.add(
        [this, name = std::move(name)](std::optional<Index> index) {
          if (index) completed_.push_back(name + "@" + std::to_string(index->value()));
        },
        now_);
  }

  void request_after(std::chrono::milliseconds pause) {
    now_.since_start += pause;
    reads_.maybe_send_request(raft_, now_);
  }

  tests::SeededRandom random_{1};
  core::Raft raft_;
  ReadIndexQueue reads_{~uint64_t{0},
                        core::InjectedBug::kNone};  // IDs wrap around at the first request
  base::MonotonicTime now_;
  std::vector<std::string> completed_;
};

TEST_F(ReadIndexQueueTest, AcceptsAResponseThatArrivesAfterARetry) {
  add("a");
  request_after(std::chrono::milliseconds(0));  // 0
  add("b");
  request_after(std::chrono::milliseconds(600));  // 1, for both
  reads_.handle_response({0, Index(7)});
  EXPECT_THAT(completed_, ElementsAre("a@7")) << "b came after that request";
  request_after(std::chrono::milliseconds(600));  // 2
  reads_.handle_response({1, Index(8)});
  EXPECT_THAT(completed_, ElementsAre("a@7", "b@8"));
  EXPECT_TRUE(reads_.empty());
}

TEST_F(ReadIndexQueueTest, IgnoresResponsesFromBeforeARestart) {
  add("a");
  request_after(std::chrono::milliseconds(0));
  reads_.handle_response({~uint64_t{0}, Index(7)});
  reads_.handle_response({1, Index(7)});
  EXPECT_THAT(completed_, IsEmpty());
}

}  // namespace
}  // namespace keelson::node
