// Leases on a leader whose entries wait for memory, because its checkpoints hang.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/backends/state/store/trio.h"

namespace keelson::store {
namespace {

class LeaseDuringAStall : public testing::TestWithParam<bool> {
 protected:
  static constexpr LeaseId kId = 7;

  void SetUp() override {
    leader_ = trio_.members[trio_.leader()].get();
    leader_->store().propose(command_of(model::LeaseGrantRequest{5, kId}), [](const auto&) {});
    ASSERT_TRUE(trio_.run_until([&] { return has_lease(); }));
    leader_->threads().is_blocked = [](const std::string& name) { return name == "checkpoint"; };
    ASSERT_TRUE(trio_.put("large", std::string(2000, 'v')));
    leader_->store().propose(put_command("waits", "for memory"), waiting_.done());
  }
  bool has_lease() { return !leader_->store().leases().empty(); }
  void resume_checkpoints() {
    EXPECT_FALSE(waiting_.ready());
    leader_->threads().is_blocked = nullptr;
    ASSERT_TRUE(trio_.run_until([&] { return waiting_.ready(); }));
    trio_.run_for(std::chrono::seconds(1));
  }

  Trio trio_{1, {.alone = GetParam(), .min_unsaved_bytes = 1000}};
  NativeMember* leader_ = nullptr;
  Awaited<model::Reply> waiting_;
};

// The wait counted as progress, so leases expired while their renewals waited behind the entries.
// The only member serves renewals at once, and so its leases do age.
TEST_P(LeaseDuringAStall, AgesOnlyWhileItCanBeRenewed) {
  trio_.run_for(std::chrono::milliseconds(6500));
  resume_checkpoints();
  EXPECT_EQ(has_lease(), !trio_.shape.alone);
  trio_.run_for(std::chrono::seconds(5));
  EXPECT_FALSE(has_lease());
}

// Every wait was added to every lease, so one that nobody renewed outlasted a heavy load.
TEST_P(LeaseDuringAStall, AgesThroughShortWaits) {
  for (int wait = 0; wait < 7; ++wait) {
    leader_->threads().is_blocked = [](const std::string& name) { return name == "checkpoint"; };
    for (int i = 0; i < 2; ++i) {
      leader_->store().propose(put_command("k", std::string(2000, 'v')), [](const auto&) {});
      trio_.run_for(std::chrono::milliseconds(450));
    }
    leader_->threads().is_blocked = nullptr;
    trio_.run_for(std::chrono::milliseconds(100));
  }
  EXPECT_FALSE(has_lease());
}

INSTANTIATE_TEST_SUITE_P(Alone, LeaseDuringAStall, testing::Bool());

}  // namespace
}  // namespace keelson::store
