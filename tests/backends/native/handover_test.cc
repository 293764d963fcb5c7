// Handovers under every combination of three members' disks, processes and links. A model says what
// the old leader could serve, and whether the others could do without it.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/backends/native/native_cluster.h"
#include "tests/support/sanitizer.h"

namespace keelson::tests {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

enum class Disk : uint8_t { kWell, kSlow, kStalled };

// Member 0 leads when the faults begin. A link is named by the member that it leaves out.
struct HandoverFaults {
  std::array<Disk, 3> disks{};
  std::array<bool, 3> frozen{};
  std::array<bool, 3> link_down{};
  base::Duration slow_sync = milliseconds(1200);
  bool pre_vote = true;

  static constexpr int kCombinations = 27 * 8 * 8;
  static HandoverFaults number(int n) {
    HandoverFaults out;
    for (Disk& disk : out.disks) disk = static_cast<Disk>(std::exchange(n, n / 3) % 3);
    for (bool& each : out.frozen) each = std::exchange(n, n / 2) % 2 == 1;
    for (bool& each : out.link_down) each = std::exchange(n, n / 2) % 2 == 1;
    return out;
  }
  std::string text() const {
    std::string out = absl::StrCat("slow is ", slow_sync / milliseconds(1), " ms; ");
    for (int i = 0; i < 3; ++i) {
      absl::StrAppend(&out, "member ", i, frozen[i] ? " frozen" : "",
                      disks[i] == Disk::kSlow ? " slow" : "",
                      disks[i] == Disk::kStalled ? " stalled" : "",
                      link_down[i] ? ", the others parted" : "", "; ");
    }
    return out;
  }

  bool talk(int a, int b) const { return !frozen[a] && !frozen[b] && !link_down[3 - a - b]; }
  bool syncs(int member) const { return disks[member] != Disk::kStalled; }
  bool old_leader_reads() const { return talk(0, 1) || talk(0, 2); }
  bool old_leader_writes() const {
    return int{syncs(0)} + int{talk(0, 1) && syncs(1)} + int{talk(0, 2) && syncs(2)} >= 2;
  }
  // A frozen process does not use its disk, so one state of that stands for all.
  bool is_redundant() const {
    return std::ranges::any_of(std::array{0, 1, 2}, [this](int member) {
      return frozen[member] && disks[member] != Disk::kWell;
    });
  }
  bool followers_suffice() const { return talk(1, 2) && syncs(1) && syncs(2); }
};

// The longest times without a successful request at any member.
struct Service {
  base::Duration read_gap{0}, write_gap{0};
  bool reads_at_end = false, writes_at_end = false;
  bool old_leader_leads = false;
  bool handed_over = false;
};

class FaultyCluster final : public NativeCluster {
 public:
  static constexpr base::Duration kLength = seconds(40);

  // `older`: the followers run no trial elections.
  Service suffer(const HandoverFaults& faults, bool older) {
    // The segments bound the entries that wait for a stalled disk. Where only this leader can
    // serve, the end of that room would end the writes too, with or without a handover.
    if (older || !faults.followers_suffice()) segment_bytes_ = 256 << 10;
    for (int number = 1; number <= 3; ++number) {
      native::NativeOptions with = options(number, 3);
      with.pre_vote = faults.pre_vote;
      start(number, std::move(with));
    }
    EXPECT_TRUE(run_until([&] { return leader() != 0; }));
    const int first = leader();
    EXPECT_TRUE(propose(first, ++last_id_, "before"));
    for (int i = 0; i < 3; ++i) numbers_[i] = (first - 1 + i) % 3 + 1;
    for (int i = 0; i < 3; ++i) strike(faults, i, older);
    const Term term = member(0).log->raft().term();

    const base::MonotonicTime end = clock_.now() + kLength;
    read_at_ = written_at_ = clock_.now();
    Service out;
    while (clock_.now() < end) {
      for (int i = 0; i < 3; ++i) {
        if (!faults.frozen[i]) ask(member(i));
      }
      run_until([] { return false; }, milliseconds(250), milliseconds(50));
      look_for_writes();
      out.read_gap = std::max(out.read_gap, clock_.now() - read_at_);
      out.write_gap = std::max(out.write_gap, clock_.now() - written_at_);
    }
    out.reads_at_end = clock_.now() - read_at_ < seconds(6);
    out.writes_at_end = clock_.now() - written_at_ < seconds(6);
    out.old_leader_leads =
        member(0).log->raft().role() == core::Role::kLeader && member(0).log->raft().term() == term;
    out.handed_over = handovers() > 0;
    for (auto& [number, each] : members_) each->log.reset();
    EXPECT_TRUE(ends_.empty());
    return out;
  }

 private:
  void TestBody() override {}
  Member& member(int i) { return *members_[numbers_[i]]; }

  void strike(const HandoverFaults& faults, int i, bool older) {
    member(i).paused = faults.frozen[i];
    if (faults.link_down[i])
      network_.cut_link(id(numbers_[(i + 1) % 3]), id(numbers_[(i + 2) % 3]));
    if (older && i != 0) network_.make_older(id(numbers_[i]));
    member(i).threads.is_blocked = [this, i, disk = faults.disks[i],
                                    slow_sync = faults.slow_sync](const std::string& worker) {
      if (worker != "wal" || disk == Disk::kWell) return false;
      if (disk == Disk::kStalled) return true;
      const backends::LogStatus status = member(i).log->status();
      return status.unsynced_for < slow_sync;
    };
  }
  void ask(Member& member) {
    std::vector<backends::Proposal> one(1);
    one[0].id = ++last_id_;
    one[0].data = std::to_string(last_id_);
    member.log->append(std::move(one));
    member.log->read_barrier([this](backends::BarrierReply reply) {
      if (reply.error == model::Error::kNone) read_at_ = clock_.now();
    });
  }
  void look_for_writes() {
    for (auto& [number, each] : members_) {
      const Index committed = each->log->status().committed;
      if (committed <= committed_) continue;
      committed_ = committed;
      written_at_ = clock_.now();
    }
  }
  int handovers() {
    const std::string text = metrics_.text();
    int sum = 0;
    for (const char* reason : {"disk_stalled", "link_down"}) {
      const std::string name = absl::StrCat("handovers_total{reason=\"", reason, "\"} ");
      sum += std::stoi(text.substr(text.find(name) + name.size()));
    }
    return sum;
  }

  std::array<int, 3> numbers_{};
  backends::ProposalId last_id_ = 0;
  Index committed_;
  base::MonotonicTime read_at_, written_at_;
};

void check_combination(const HandoverFaults& faults, bool older) {
  if (faults.is_redundant()) return;
  SCOPED_TRACE(faults.text() + (older ? "older followers" : ""));
  const Service service = FaultyCluster().suffer(faults, older);
  // Whether slow disks could elect a leader cannot be shown then, so this one stays with its reads.
  const bool slow_follower = faults.disks[1] == Disk::kSlow || faults.disks[2] == Disk::kSlow;
  if (!faults.pre_vote && slow_follower && !faults.syncs(0)) {
    EXPECT_TRUE(service.reads_at_end || !faults.old_leader_reads());
    return;
  }
  // A handover never ends a service that the cluster had. An election among slow disks takes
  // several of their syncs.
  const bool any_slow = std::ranges::count(faults.disks, Disk::kSlow) > 0;
  const base::Duration longest_gap = seconds(4) + (any_slow ? 7 * faults.slow_sync : seconds(0));
  if (faults.old_leader_reads()) {
    EXPECT_TRUE(service.reads_at_end);
    EXPECT_LT(service.read_gap, longest_gap);
  }
  if (faults.old_leader_writes()) {
    EXPECT_TRUE(service.writes_at_end);
    EXPECT_LT(service.write_gap, longest_gap);
  }
  // One comes whenever it restores writes, or would before the leader's memory is used up.
  if (!older && faults.followers_suffice()) {
    EXPECT_TRUE(service.writes_at_end);
    if (!faults.syncs(0) && !faults.frozen[0]) {
      EXPECT_FALSE(service.old_leader_leads);
    }
  }
  // And none comes otherwise.
  if (faults.old_leader_reads() && !faults.followers_suffice()) {
    EXPECT_TRUE(service.old_leader_leads);
    EXPECT_FALSE(service.handed_over);
  }
  if (older || (faults.syncs(0) && faults.talk(0, 1) && faults.talk(0, 2))) {
    EXPECT_FALSE(service.handed_over);
  }
}

// The sanitizers take a sample.
void check_all_combinations(bool older) {
  for (int n = 0; n < HandoverFaults::kCombinations; n += kSanitized ? 13 : 1)
    check_combination(HandoverFaults::number(n), older);
}

TEST(Handover, NeverEndsAServiceAndComesWheneverItRestoresWrites) {
  check_all_combinations(/*older=*/false);
}

// A grant of an earlier pre-vote ended each term just before the slow voter's vote arrived.
TEST(Handover, TheSameHoldsBesideSyncsOfSeveralElectionTimeouts) {
  for (const bool pre_vote : {true, false}) {
    for (int sync = 1100; sync <= 2500; sync += 100) {
      check_combination({.disks = {Disk::kStalled, Disk::kWell, Disk::kSlow},
                         .slow_sync = milliseconds(sync),
                         .pre_vote = pre_vote},
                        /*older=*/false);
    }
  }
}

TEST(Handover, NoneComesBesideMembersThatRunNoTrials) {
  check_all_combinations(/*older=*/true);
}

}  // namespace
}  // namespace keelson::tests
