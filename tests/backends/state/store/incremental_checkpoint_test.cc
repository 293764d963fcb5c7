// Checkpoints and reclamation in the database file, under power loss, a full disk and corruption.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "tests/backends/state/store/native_member.h"
#include "tests/support/sanitizer.h"
#include "tests/support/seed.h"

namespace keelson::store {
namespace {

using model::Error;

constexpr int kScriptSteps = 36;
constexpr uint64_t kSmallSlack = 16 << 10;  // so that every compaction is followed by a pass

std::string page_value(int number) {
  std::string out = std::to_string(number);
  out.resize(static_cast<size_t>(300 + number * 577 % 5000), static_cast<char>('a' + number % 26));
  return out;
}

// Each step of the script makes one revision, so the revision tells how far it came.
model::Command script_step(int step) {
  static const std::string kKeys[] = {"k0", "k1", "k2", "k3", "k4"};
  if (step % 7 != 6) return put_command(kKeys[step % 5], page_value(step));
  model::DeleteRangeRequest deletion;
  deletion.key = kKeys[(step - 1) % 5];
  return command_of(deletion);
}

// Returns the last revision that was acknowledged.
Revision run_script(NativeMember& member, Revision until = kScriptSteps + 1) {
  Revision revision = member.store().published_revision();
  while (revision < until && member.fatal().empty()) {
    const int step = static_cast<int>(revision) - 1;
    const std::optional<model::Reply> reply = member.propose(script_step(step));
    if (!reply || reply->error != Error::kNone) break;
    revision = reply->revision;
    if (step % 9 == 8) member.propose(compaction_at(revision));
    if (step % 4 == 3) member.pass(std::chrono::seconds(2));
    if (step == 27) member.pass(std::chrono::minutes(11));  // the file shrinks
    if (step == 31) member.defragment();
  }
  return revision;
}

// The keys and the latest changes after each step, from a run without faults.
std::map<Revision, std::string> expected_states() {
  tests::SimDisk disk(1);
  NativeMember member(disk, kSmallSlack);
  EXPECT_OK(member.start());
  std::map<Revision, std::string> states;
  for (Revision revision = 1; revision <= kScriptSteps + 1; ++revision) {
    EXPECT_EQ(run_script(member, revision), revision);
    states[revision] = member.range("k", "l").body;
  }
  EXPECT_GT(member.metric("keelson_value_read_duration_seconds_count"), kScriptSteps);
  EXPECT_EQ(member.metric("keelson_database_rewrites_total"), 2) << "the first, and the defrag";
  EXPECT_GE(member.metric("keelson_database_reclaimed_bytes_total"), 50'000);
  EXPECT_GE(member.metric("keelson_checkpoint_duration_seconds_count"), kScriptSteps * 3 / 4);
  return states;
}

// Runs the script until the disk dies at `operation`, in each of `lives`, and then to its end.
// False if the first run needed fewer operations.
bool survives(const std::map<Revision, std::string>& states, uint64_t seed, uint64_t operation,
              const std::vector<bool>& lives_end_with_power) {
  tests::SimDisk disk(seed);
  Revision acknowledged = 1;
  bool died = false;
  const auto expect_recovered = [&](NativeMember& member) {
    const model::Reply all = member.range("k", "l");
    EXPECT_GE(all.revision, acknowledged);
    EXPECT_TRUE(all.error == Error::kNone && all.body == states.at(all.revision));
  };
  for (const bool power : lives_end_with_power) {
    disk.die_after(died ? 1 + (seed + operation) % 12 : operation);
    {
      NativeMember member(disk, kSmallSlack);
      if (member.start().ok() && !disk.dead()) {
        expect_recovered(member);
        acknowledged = run_script(member);
      }
      if (!died && !disk.dead()) return false;
      died = true;
      disk.die_after(1);  // a stop would save a checkpoint
    }
    power ? disk.crash() : disk.kill();
  }
  NativeMember member(disk, kSmallSlack);
  const absl::Status started = member.start();
  EXPECT_OK(started);
  if (!started.ok()) return false;
  expect_recovered(member);
  acknowledged = run_script(member);
  EXPECT_EQ(acknowledged, kScriptSteps + 1);
  expect_recovered(member);
  return true;
}

TEST(IncrementalCheckpoint, LosesNothingAtAPowerLossAtAnyDiskOperation) {
  const std::map<Revision, std::string> states = expected_states();
  const uint64_t seed = tests::run_seed();
  const uint64_t stride = tests::kSanitized ? 10 : 1;
  uint64_t operation = 1 + seed % stride;
  for (; !HasFailure(); operation += stride) {
    SCOPED_TRACE("operation " + std::to_string(operation));
    if (!survives(states, seed + operation, operation, {true})) break;
    // What a killed process left in the system's cache is lost only afterwards.
    survives(states, seed + operation, operation, {false, true});
  }
  EXPECT_GT(operation, 6u * kScriptSteps);
}

TEST(IncrementalCheckpoint, AFailedSyncLosesNothingAndIsFatalForTheFileInUse) {
  const std::map<Revision, std::string> states = expected_states();
  int fatal_for_database = 0;
  for (uint64_t sync = 1; sync < 60 && !HasFailure(); ++sync) {
    SCOPED_TRACE("sync " + std::to_string(sync));
    tests::SimDisk disk(sync);
    Revision acknowledged = 0;
    for (const bool fails : {true, false}) {
      {
        NativeMember member(disk, kSmallSlack);
        ASSERT_OK(member.start());
        if (fails) disk.fail_sync_after(sync);
        acknowledged = run_script(member, fails ? kScriptSteps - 2 : acknowledged + 2);
        fatal_for_database += member.fatal().starts_with("cannot sync the database file");
        disk.die_after(1);
      }
      fails ? disk.kill() : disk.crash();
    }
    NativeMember member(disk, kSmallSlack);
    ASSERT_OK(member.start());
    const model::Reply all = member.range("k", "l");
    EXPECT_GE(all.revision, acknowledged);
    EXPECT_TRUE(all.body == states.at(all.revision));
  }
  EXPECT_GT(fatal_for_database, 10);
}

TEST(IncrementalCheckpoint, ContinuesTheFileAfterARestart) {
  tests::SimDisk disk(1);
  {
    NativeMember member(disk);
    ASSERT_OK(member.start());
    run_script(member, 6);
  }
  NativeMember member(disk);
  ASSERT_OK(member.start());
  run_script(member, 8);
  EXPECT_EQ(member.metric("keelson_checkpoint_age_seconds"), 0);
  EXPECT_EQ(member.metric("keelson_database_rewrites_total"), 0);
}

// While no checkpoint can be saved, a compaction must not remove a tombstone that the file lacks.
TEST(IncrementalCheckpoint, AKeyThatWasDeletedAndCompactedOnAFullDiskStaysDeleted) {
  tests::SimDisk disk(1);
  {
    NativeMember member(disk);
    ASSERT_OK(member.start());
    member.propose(put_command("gone", "value"));
    member.propose(put_command("other", "value"));
    const Revision last = member.propose(put_command("other", "newer"))->revision + 2;
    disk.set_capacity(1);
    model::DeleteRangeRequest deletion;
    deletion.key = "gone";
    ASSERT_EQ(member.propose(command_of(deletion))->error, Error::kNone);
    deletion.key = "other";
    ASSERT_EQ(member.propose(command_of(deletion))->revision, last);
    member.propose(compaction_at(last));
    disk.set_capacity(UINT64_MAX);
    member.pass(std::chrono::seconds(5));
    EXPECT_EQ(member.metric("etcd_debugging_mvcc_db_compaction_keys_total"), 4);
    EXPECT_EQ(member.metric("keelson_checkpoint_age_seconds"), 0);
  }
  NativeMember member(disk);
  ASSERT_OK(member.start());
  EXPECT_EQ(member.store().status().keys, 0);
}

TEST(IncrementalCheckpoint, ACorruptValueGivesAnErrorAndAnAlarm) {
  tests::SimDisk disk(1);
  NativeMember member(disk);
  ASSERT_OK(member.start());
  member.propose(put_command("bad", "the first value"));
  member.propose(put_command("good", "the second value"));
  disk.fail_reads(2);
  EXPECT_EQ(member.range("bad").error, Error::kNone) << "a read is repeated";
  damage(disk, "first");
  EXPECT_EQ(member.range("bad").error, Error::kValueUnreadable);
  EXPECT_EQ(member.range("good").error, Error::kNone);
  member.settle();
  const std::vector<model::AlarmMember> alarms = member.store().status().alarms;
  ASSERT_EQ(alarms.size(), 1u);
  EXPECT_EQ(alarms.front().type, model::AlarmType::kCorrupt);
  EXPECT_EQ(member.defragment(), Error::kNotReclaimed) << "a new file would hide the damage";
}

TEST(IncrementalCheckpoint, RepairsDamageThatNoReadMeets) {
  tests::SimDisk disk(1);
  {
    NativeMember member(disk);
    ASSERT_OK(member.start());
    member.propose(put_command("key", "the first value"));
    member.propose(compaction_at(member.propose(put_command("key", "the second"))->revision));
    damage(disk, "first");
    member.pass(std::chrono::minutes(61));
    member.pass(std::chrono::seconds(2));  // for a second read
    EXPECT_TRUE(member.store().status().alarms.empty());
  }
  EXPECT_OK(NativeMember(disk).start());
}

TEST(IncrementalCheckpoint, WritesTheFileAgainIfItWasTruncatedOrOverwritten) {
  for (const bool truncates : {true, false}) {
    tests::SimDisk disk(1);
    {
      NativeMember member(disk);
      ASSERT_OK(member.start());
      std::string older;
      for (const char* key : {"a", "b", "c"}) {
        older = disk.contents(NativeMember::kDatabase);
        member.propose(put_command(key, ""));  // an empty value is never evicted
        member.pass(std::chrono::minutes(1));
      }
      const std::unique_ptr<base::File> file =
          disk.open(NativeMember::kDatabase, base::OpenMode::kReadWrite, 0).value();
      ASSERT_OK((truncates ? file->truncate(2 * 4096) : file->write_at(0, older)));
      member.propose(put_command("d", ""));
      member.pass(std::chrono::minutes(1));
      EXPECT_EQ(member.metric("keelson_database_rewrites_total"), 2);
    }
    NativeMember member(disk);
    ASSERT_OK(member.start());
    EXPECT_EQ(member.store().status().keys, 4);
  }
}

TEST(IncrementalCheckpoint, WritesTheFileAgainIfACopyTookItsPlace) {
  tests::SimDisk disk(1);
  {
    NativeMember member(disk);
    ASSERT_OK(member.start());
    run_script(member, 4);
    ASSERT_OK(disk.rename(NativeMember::kDatabase, "/data/member/snap/moved"));
    const std::unique_ptr<base::File> copy =
        disk.open(NativeMember::kDatabase, base::OpenMode::kCreate, 0600).value();
    ASSERT_OK(copy->write_at(0, disk.contents("/data/member/snap/moved")));
    run_script(member, 6);
  }
  NativeMember member(disk);
  ASSERT_OK(member.start());
  EXPECT_EQ(member.store().published_revision(), 6);
}

}  // namespace
}  // namespace keelson::store
