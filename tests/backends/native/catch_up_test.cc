// A follower catches up from the leader's WAL after a snapshot, and the WAL's retention ends.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "api/base/wire.h"
#include "tests/backends/native/native_cluster.h"

namespace keelson::tests {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr char kGaveUp[] =
    "stopped retaining the write-ahead log for a member; it may need another snapshot";

class CatchUpTest : public NativeCluster {
 protected:
  static constexpr uint64_t kKept = 10, kWindow = 4000, kAppendBytes = 1000;
  static constexpr std::string_view kSecret = "a-secret-value";

  // Leaves the snapshot for follower_ in transfer.
  void start_transfer() {
    for (int i = 1; i <= 3; ++i) {
      native::NativeOptions with = options(i, 3);
      with.kept_entries = kKept;
      with.inflight_bytes = kWindow;
      with.append_bytes = kAppendBytes;
      with.retained_wal_bytes = retained_wal_bytes_;
      with.max_wals = 1;
      start(i, with);
    }
    ASSERT_TRUE(run_until([&] { return leader() != 0; }));
    leader_ = leader();
    follower_ = leader_ % 3 + 1;
    network_.cut_off(id(follower_), true);
    write(40);
    network_.hold_snapshots(true);
    network_.cut_off(id(follower_), false);
    ASSERT_TRUE(run_until([&] { return network_.held_snapshots() == 1; }));
    snapshot_ = raft().applied_index();
  }
  // Commits puts of about 200 bytes, 20 every 10 ms.
  void write(int count) {
    for (; count > 0; count -= 20) {
      std::vector<backends::Proposal> batch(20);
      for (backends::Proposal& proposal : batch) {
        proposal.id = ++proposals_;
        std::string put;
        base::wire::append_bytes(put, 1, "/registry/secrets/" + std::to_string(proposals_));
        base::wire::append_bytes(put, 2, std::string(kSecret) + std::string(160, 'x'));
        base::wire::append_message(proposal.data, 4, put);
      }
      members_[leader_]->log->append(std::move(batch));
      clock_.advance(std::chrono::milliseconds(10));
      ASSERT_TRUE(run_until([&] { return members_[leader_]->listener->proposed(proposals_); }));
    }
  }
  void wait(base::Duration duration) {
    run_until([] { return false; }, duration);
  }
  // Writes enough that only retention keeps the snapshot's segment.
  void write_past_a_checkpoint() {
    write(400);
    members_[leader_]->log->storage().reclaim([](model::Error) {});
    wait(seconds(1));
  }
  // Returns the number of snapshots that it took.
  int finish() {
    network_.hold_snapshots(false);
    members_[follower_]->paused = false;
    const auto done = [&] { return members_[follower_]->log->raft().commit() == raft().commit(); };
    EXPECT_TRUE(run_until([&] { return done() && equal(); }, minutes(1)));
    EXPECT_THAT(ends_, testing::IsEmpty());
    return network_.snapshots();
  }
  const core::Raft& raft() { return members_[leader_]->log->raft(); }
  SimDisk& disk() { return members_[leader_]->disk; }
  // The leader's segments, oldest first.
  std::vector<std::string> segments() {
    std::vector<std::string> names = disk().list("/data/member/wal").value();
    std::erase_if(names, [](const std::string& name) { return !name.ends_with(".wal"); });
    return names;
  }
  bool retained() {
    wal::SegmentName oldest;
    EXPECT_TRUE(wal::parse_segment_name(segments().front(), oldest));
    return oldest.first <= snapshot_.next();
  }
  bool logged(const std::string& message) {
    return std::ranges::count(logger_.messages(), message) > 0;
  }
  void encrypt() {
    const std::string config =
        "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
        "- resources: [secrets]\n  providers:\n  - aesgcm: {keys: [{name: a, secret: " +
        absl::Base64Escape(std::string(32, 'a')) + "}]}\n";
    for (int i = 1; i <= 3; ++i) {
      Member& member = *(members_[i] = std::make_unique<Member>(static_cast<uint64_t>(i), clock_));
      std::unique_ptr<base::File> file =
          member.disk.open("/enc.yaml", base::OpenMode::kCreate, 0600).value();
      ASSERT_TRUE(file->write_at(0, config).ok());
      member.keys = std::make_unique<crypt::KeyManager>(
          crypt::KeyManagerOptions{.file = "/enc.yaml"},
          crypt::KeyManagerDeps{member.disk, digests_, clock_, logger_, metrics_});
    }
  }

  int leader_ = 0, follower_ = 0;
  Index snapshot_;
  uint64_t proposals_ = 0, retained_wal_bytes_ = uint64_t{1} << 30;
};

// The leader kept these entries in memory only, and for 30 seconds of loading at most.
TEST_F(CatchUpTest, OneSnapshotSufficesAfterASlowTransferAndLoad) {
  start_transfer();
  write_past_a_checkpoint();
  wait(minutes(3));
  members_[follower_]->paused = true;
  network_.hold_snapshots(false);
  write_past_a_checkpoint();
  wait(seconds(100));
  EXPECT_EQ(raft().log().size(), kKept);
  EXPECT_TRUE(retained());
  EXPECT_EQ(finish(), 1);
  EXPECT_EQ(members_[follower_]->listener->installed(), snapshot_.value());
  wait(seconds(11));
  EXPECT_FALSE(retained());
  EXPECT_TRUE(logged("a member has caught up after its snapshot"));
  EXPECT_FALSE(logged(kGaveUp));
}

TEST_F(CatchUpTest, IgnoresTheFailureOfATransferOfAnEarlierTerm) {
  start_transfer();
  network_.cut_off(id(follower_), true);
  for (const int to : {follower_ % 3 + 1, leader_}) {
    members_[leader()]->log->move_leadership(id(to), [](model::Error) {});
    ASSERT_TRUE(run_until([&] { return leader() == to; }));
  }
  network_.cut_off(id(follower_), false);
  ASSERT_TRUE(run_until([&] { return network_.held_snapshots() == 2; }));
  network_.lose_snapshots(1);
  write_past_a_checkpoint();
  EXPECT_EQ(finish(), 1);
}

TEST_F(CatchUpTest, SurvivesLostMessagesUnderLoadWithinTheFlowLimits) {
  start_transfer();
  write_past_a_checkpoint();
  uint64_t messages = 0;
  network_.filter = [&](const core::Message& message) {
    if (message.to != id(follower_) && message.from != id(follower_)) return true;
    uint64_t bytes = 0;
    for (const core::Entry& entry : message.entries) bytes += entry.data.size();
    EXPECT_LE(bytes, kAppendBytes);
    const core::Progress& peer = *raft().progress(id(follower_));
    if (peer.state() == core::Progress::State::kReplicate) {
      EXPECT_LE((peer.next().value() - peer.match().value() - 1) * 195, kWindow + kAppendBytes);
    }
    return ++messages % 7 != 0;
  };
  network_.hold_snapshots(false);
  write(600);
  EXPECT_EQ(finish(), 1);
}

TEST_F(CatchUpTest, AFollowerMayFallBehindAgainJustAfterCatchingUp) {
  start_transfer();
  ASSERT_EQ(finish(), 1);
  write(100);
  network_.cut_off(id(follower_), true);
  write_past_a_checkpoint();
  network_.cut_off(id(follower_), false);
  EXPECT_EQ(finish(), 1);
}

TEST_F(CatchUpTest, AFollowerMayRestart) {
  start_transfer();
  write_past_a_checkpoint();
  network_.filter = [&](const core::Message& message) {
    return message.to != id(follower_) || message.index.value() < snapshot_.value() + 100;
  };
  network_.hold_snapshots(false);
  wait(seconds(1));
  network_.filter = nullptr;
  crash(follower_);
  ends_.clear();
  start(follower_, options(follower_, 3));
  EXPECT_EQ(finish(), 1);
}

TEST_F(CatchUpTest, ReadsDoNotPileUpWhileAFollowerLoads) {
  start_transfer();
  native::NativeLog& follower = *members_[follower_]->log;
  int refused = 0, served = 0;
  const auto read = [&] {
    follower.read_barrier([&](backends::BarrierReply reply) {
      ++(reply.error == model::Error::kNone ? served : refused);
    });
  };
  for (int i = 0; i < 100'010; ++i) read();
  EXPECT_EQ(refused, 10);
  finish();
  read();
  EXPECT_TRUE(run_until([&] { return served == 100'001; }));
}

TEST_F(CatchUpTest, DecryptsEntries) {
  encrypt();
  start_transfer();
  write_past_a_checkpoint();
  for (const std::string& name : segments())
    EXPECT_EQ(disk().contents("/data/member/wal/" + name).find(kSecret), std::string::npos);
  EXPECT_EQ(finish(), 1);
}

TEST_F(CatchUpTest, ALeaderThatCannotReadItsStoreDoesNotRetryAtOnce) {
  start_transfer();
  members_[leader_]->listener->read_error = absl::DataLossError("a corrupt value");
  network_.lose_snapshots(1);
  network_.hold_snapshots(false);
  wait(seconds(20));
  EXPECT_EQ(network_.failed_snapshots(), 2);
  members_[leader_]->listener->read_error = absl::OkStatus();
  EXPECT_EQ(finish(), 1);
}

TEST_F(CatchUpTest, ACorruptSegmentLeadsToAnotherSnapshot) {
  start_transfer();
  write_past_a_checkpoint();
  const std::string path = "/data/member/wal/" + segments().at(2);
  std::string bytes = disk().contents(path);
  bytes.at(bytes.find(kSecret)) ^= 1;
  disk().set_contents(path, bytes);
  EXPECT_EQ(finish(), 2);
  EXPECT_TRUE(logged(kGaveUp));
}

// Each test causes one event, after which the segments must go without a further checkpoint.
class RetentionEnds : public CatchUpTest {
 protected:
  void retain() {
    start_transfer();
    write_past_a_checkpoint();
    ASSERT_TRUE(retained());
  }
  bool released(base::Duration within = seconds(5)) {
    return run_until([&] { return !retained(); }, within);
  }
};

TEST_F(RetentionEnds, WhenTheTransferFails) {
  retain();
  network_.cut_off(id(follower_), true);
  network_.hold_snapshots(false);
  EXPECT_TRUE(released());
}

TEST_F(RetentionEnds, WithTheLeadership) {
  retain();
  members_[leader_]->log->move_leadership(id(follower_ % 3 + 1), [](model::Error) {});
  EXPECT_TRUE(released());
  finish();
}

TEST_F(RetentionEnds, WhenTheMemberIsRemoved) {
  retain();
  ASSERT_TRUE(change(leader_, ++proposals_,
                     {model::MembershipChange::Kind::kRemove, id(follower_), {}, "", {}}));
  EXPECT_TRUE(released());
}

TEST_F(RetentionEnds, WhenTheFollowerMakesNoProgress) {
  retain();
  members_[follower_]->paused = true;
  network_.hold_snapshots(false);
  EXPECT_TRUE(released(minutes(3)));
  EXPECT_EQ(finish(), 2);
}

TEST_F(RetentionEnds, AtItsSizeLimit) {
  retained_wal_bytes_ = 150'000;
  retain();
  write_past_a_checkpoint();
  EXPECT_FALSE(retained());
  EXPECT_TRUE(logged(kGaveUp));
  EXPECT_EQ(finish(), 2);
}

TEST_F(RetentionEnds, BeforeTheDiskIsFull) {
  retain();
  const uint64_t free = disk().free_bytes("/").value();
  disk().set_capacity(UINT64_MAX - free + 3 * Life::small().segment_bytes);
  EXPECT_TRUE(released());
  write(200);
  EXPECT_FALSE(members_[leader_]->log->status().disk_full);
  EXPECT_EQ(finish(), 2);
}

TEST_F(RetentionEnds, ForReencryption) {
  encrypt();
  retain();
  crypt::KeyManager& keys = *members_[leader_]->keys;
  ASSERT_OK(keys.rotate());
  ASSERT_TRUE(keys.reencryption_pending());
  EXPECT_TRUE(run_until([&] { return !keys.reencryption_pending(); }));
  EXPECT_FALSE(retained());
  EXPECT_EQ(finish(), 2);
}

}  // namespace
}  // namespace keelson::tests
