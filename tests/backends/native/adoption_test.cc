// Directories that etcd has written: what is taken in as it is, and what is refused with no byte
// changed.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/base/status.h"
#include "api/base/wire.h"
#include "backends/contract/formats/auth_rows.h"
#include "backends/native/entries/conf_change_json.h"
#include "backends/native/replication/members_snapshot.h"
#include "backends/native/startup/recovery.h"
#include "backends/storage/bbolt/writer.h"
#include "raft/core/codec.h"
#include "tests/backends/native/native_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using backends::Bucket;
using core::EntryType;
using core::HardState;
using testing::HasSubstr;

constexpr char kAdoptedWal[] = "/data/member/wal";
constexpr char kAdoptedDatabase[] = "/data/member/snap/db";
constexpr MemberId kSelf(1), kOther(2);

std::string joining(MemberId id,
                    model::MembershipChange::Kind kind = model::MembershipChange::Kind::kAdd) {
  model::MembershipChange change;
  change.kind = kind;
  change.member = id;
  change.name = "m" + std::to_string(id.value());
  change.peer_urls = {"http://" + change.name + ":2380"};
  std::string out;
  core::encode(native::encode_change(change), out);
  return out;
}

// A HistorySource with rows of its own in one bucket.
class WithRow final : public HistorySource {
 public:
  WithRow(History history, const backends::Roster& roster, Bucket bucket, std::string key,
          std::string value)
      : HistorySource(std::move(history), roster),
        bucket_(bucket),
        key_(std::move(key)),
        value_(std::move(value)) {}
  void rows(Bucket bucket, const backends::RowVisitor& visit) const override {
    if (bucket == bucket_) visit(key_, value_);
    HistorySource::rows(bucket, visit);
  }

 private:
  const Bucket bucket_;
  const std::string key_, value_;
};

class Adoption : public testing::Test {
 protected:
  // The log of an etcd that is `kSelf`: members join by the first entries, the others are commands.
  void write_log(std::vector<MemberId> members, uint64_t commands, const HardState& state) {
    for (const char* dir : {"/data", "/data/member", "/data/member/snap"}) {
      ASSERT_TRUE(disk_.make_dir(dir, 0700).ok());
    }
    const std::string metadata = native::encode({kSelf, ClusterId(9), ours_, false});
    ASSERT_TRUE(wal::Wal::create(disk_, wal_options(), metadata).ok());
    std::vector<std::string> data;
    for (MemberId id : members) data.push_back(joining(id));
    for (uint64_t i = 0; i < commands; ++i) data.push_back("command " + std::to_string(i));
    std::vector<core::Entry> entries;
    for (const std::string& each : data) {
      const bool joins = entries.size() < members.size();
      entries.push_back({Term(1), Index(entries.size() + 1),
                         joins ? EntryType::kConfChange : EntryType::kNormal, each});
    }
    std::unique_ptr<wal::Wal> log = open_log();
    ASSERT_TRUE(log->append(entries, state).ok());
    ASSERT_TRUE(log->sync().ok());
  }

  void remove_log() {
    const absl::StatusOr<std::vector<std::string>> names = disk_.list(kAdoptedWal);
    if (!names.ok()) return;
    for (const std::string& name : *names)
      ASSERT_TRUE(disk_.remove(kAdoptedWal + ("/" + name)).ok());
  }

  // A committed entry.
  void append(uint64_t index, const std::string& data, EntryType type = EntryType::kNormal) {
    const core::Entry entry{Term(1), Index(index), type, data};
    ASSERT_TRUE(open_log()->append({&entry, 1}, {Term(1), kSelf, entry.index}).ok());
  }
  // A cluster that grew by a learner, which entry 3 promotes. Returns the members bucket of
  // etcd 3.5.16.
  backends::Roster write_promotion() {
    write_log({kSelf}, 0, {Term(1), kSelf, Index(1)});
    append(2, joining(kOther, model::MembershipChange::Kind::kAddLearner), EntryType::kConfChange);
    append(3, joining(kOther, model::MembershipChange::Kind::kPromote), EntryType::kConfChange);
    backends::Roster out = roster({kSelf, kOther});
    out.members[kOther].is_learner = true;
    return out;
  }
  std::vector<MemberId> recovered_voters() {
    core::RestoredState restored;
    EXPECT_OK(recover(restored));
    return restored.members.voters();
  }

  void write_database(const backends::CheckpointSource& source) {
    uint64_t size = 0;
    const auto file = disk_.open(kAdoptedDatabase, base::OpenMode::kCreate, 0600).value();
    ASSERT_TRUE(native::write_checkpoint(source, *file, size).ok());
  }

  static History history(uint64_t last) {
    History out;
    for (uint64_t i = 1; i <= last; ++i) out[i] = {1, "entry"};
    return out;
  }
  static backends::Roster roster(std::vector<MemberId> members) {
    backends::Roster out;
    for (MemberId id : members) {
      const std::string name = "m" + std::to_string(id.value());
      out.members[id] = {id, name, {"http://" + name + ":2380"}, {}, false};
    }
    return out;
  }

  std::map<std::string, std::string> files() {
    std::map<std::string, std::string> out;
    for (const std::string dir : {"/data/member", "/data/member/wal", "/data/member/snap"}) {
      const std::vector<std::string> names = disk_.list(dir).value();
      for (const std::string& name : names) {
        const std::string path = dir + "/" + name;
        out[path] =
            path == "/data/member/wal" || path == "/data/member/snap" ? "" : disk_.contents(path);
      }
    }
    return out;
  }

  // `store`: what the listener has against the state.
  void expect_refusal(const std::string& why, const absl::Status& store = absl::OkStatus()) {
    const auto before = files();
    Life life(disk_);
    life.listener.refuses = store;
    EXPECT_THAT(error_message(life.start()), HasSubstr(why));
    EXPECT_EQ(files(), before);
  }

  static wal::WalOptions wal_options() {
    wal::WalOptions out;
    out.dir = kAdoptedWal;
    out.segment_bytes = 8192;
    return out;
  }
  std::unique_ptr<wal::Wal> open_log() {
    std::vector<wal::HeldSegment> held;
    wal::Recovered recovered;
    std::unique_ptr<wal::Wal> out;
    EXPECT_TRUE(wal::Wal::lock(disk_, wal_options(), wal::Wal::Use::kWrite, held).ok());
    EXPECT_OK(wal::recover(disk_, kAdoptedWal, Index(), recovered));
    EXPECT_TRUE(wal::Wal::open(disk_, wal_options(), recovered, std::move(held), out).ok());
    return out;
  }

  // What a start reads, without a network to the other members.
  absl::Status recover(core::RestoredState& out) {
    using native::CheckedState, native::DeliveredState, native::FinishedState, native::StoredState;
    os::OpenSslDigests digests;
    os::SystemThreads threads;
    ManualClock clock;
    QuietLogger logger;
    base::Registry metrics;
    const native::NativeOptions options = Life::small();
    const native::NativeParts parts{disk_, digests, clock, threads, logger, metrics};
    native::Directory directory(options, parts);
    const native::LogEncryption encryption(nullptr, disk_, directory);
    native::Database database{};
    native::LogMembers members(1);
    native::RecoveryReport report;
    const native::RecoveryParts sources{directory, options, parts, encryption};
    KEELSON_ASSIGN_OR_RETURN(auto stored, StoredState::read(sources, {}, report));
    KEELSON_ASSIGN_OR_RETURN(auto checked, CheckedState::check_membership(std::move(stored)));
    KEELSON_ASSIGN_OR_RETURN(
        auto loaded,
        DeliveredState::deliver(std::move(checked), {listener_, members, database}, report));
    KEELSON_ASSIGN_OR_RETURN(auto finished, FinishedState::finish(std::move(loaded), directory));
    KEELSON_ASSIGN_OR_RETURN(out, finished.raft_state(members, options.kept_entries));
    return absl::OkStatus();
  }

  bool ours_ = false;  // the log is one of Keelson's
  SimDisk disk_{1};
  HistoryListener listener_;
};

TEST_F(Adoption, ALoneMemberHasCommittedWhatItsLogHolds) {
  write_log({kSelf}, 3, {Term(1), kSelf, Index(2)});
  Life life(disk_);
  ASSERT_OK(life.start());
  EXPECT_EQ(life.log().identity(), (backends::Identity{ClusterId(9), kSelf}));
  EXPECT_EQ(life.listener.history().at(4), (Kept{1, "command 2"}));
  EXPECT_EQ(life.listener.leadership().term, Term(2));
}

TEST_F(Adoption, OneOfSeveralKeepsItsTailUncommitted) {
  write_log({kSelf, kOther}, 3, {Term(4), kOther, Index(3)});
  core::RestoredState restored;
  ASSERT_OK(recover(restored));
  EXPECT_EQ(listener_.history().size(), 3u);
  EXPECT_EQ(restored.state, (HardState{Term(4), kOther, Index(3)}));
  EXPECT_EQ(restored.applied, Index(3));
  EXPECT_EQ(restored.entries.back().index, Index(5));
}

// Entries that are in the database file are not handed out again.
TEST_F(Adoption, TheDatabaseMayBeBehindTheLogAndAheadOfItsCommit) {
  write_log({kSelf}, 5, {Term(1), kSelf, Index(2)});
  write_database(HistorySource(history(4), roster({kSelf})));
  Life life(disk_);
  ASSERT_OK(life.start());
  EXPECT_EQ(life.listener.installed(), 4u);
  EXPECT_EQ(life.listener.history().at(4), (Kept{1, "entry"}));
  EXPECT_EQ(life.listener.history().at(6), (Kept{1, "command 4"}));
  EXPECT_FALSE(life.listener.gap());
}

TEST_F(Adoption, OneOfSeveralMayHaveADatabaseAheadOfItsLog) {
  write_log({kSelf, kOther}, 1, {Term(1), kOther, Index(3)});
  write_database(HistorySource(history(5), roster({kSelf, kOther})));
  core::RestoredState restored;
  ASSERT_OK(recover(restored));
  EXPECT_EQ(restored.before, (core::Position{Index(5), Term(1)}));
  EXPECT_EQ(restored.state, (HardState{Term(1), kOther, Index(5)}));
  EXPECT_TRUE(restored.entries.empty());
  write_database(HistorySource(history(5), roster({kSelf})));
  expect_refusal("ends at index 3, before the database file (index 5)");
}

// etcd makes its database file before it has anything to put into it.
TEST_F(Adoption, AnEtcdThatWasKilledAtItsFirstStartIsGoneOnWith) {
  write_log({kSelf}, 0, {Term(1), MemberId(), Index(1)});
  auto file = disk_.open(kAdoptedDatabase, base::OpenMode::kCreate, 0600).value();
  bbolt::Layout layout;
  bbolt::BulkWriter writer(
      [&](uint64_t offset, std::string_view pages) { return file->write_at(offset, pages); });
  ASSERT_TRUE(writer.begin_bucket("meta").ok());
  ASSERT_TRUE(writer.end_bucket().ok());
  ASSERT_TRUE(writer.finish(layout).ok());
  ASSERT_TRUE(file->write_at(0, bbolt::head_pages(1, layout)).ok());
  file.reset();
  Life life(disk_);
  ASSERT_OK(life.start());
  EXPECT_EQ(life.listener.history().at(1).data, "member m1");
}

// The store enforces auth; the log has no reason to refuse it.
TEST_F(Adoption, ADirectoryWithAuthEnabledIsOpened) {
  write_log({kSelf}, 3, {Term(1), kSelf, Index(4)});
  write_database(WithRow(history(3), roster({kSelf}), Bucket::kAuth, "authEnabled", "\1"));
  Life life(disk_);
  ASSERT_OK(life.start());
  EXPECT_EQ(life.listener.history().at(4).data, "command 2");
}

TEST_F(Adoption, OnlyFilesOfAReleaseWithoutAuthHaveUncheckedWrites) {
  write_log({kSelf}, 3, {Term(1), kSelf, Index(4)});
  write_database(WithRow(history(3), roster({kSelf}), Bucket::kAuth, "authEnabled", "\1"));
  const auto marker = [&] {
    auto reading = disk_.open(kAdoptedDatabase, base::OpenMode::kRead, 0).value();
    const auto checkpoint = native::CheckpointFile::open(std::move(reading));
    if (!checkpoint.ok()) return error_message(checkpoint);
    std::string found;
    (*checkpoint)->rows(Bucket::kMeta, [&](std::string_view key, std::string_view value) {
      if (key == backends::kUncheckedWritesKey) found = value;
      return true;
    });
    return found;
  };
  EXPECT_EQ(marker(), "");

  // That release numbered the transaction index + 1.
  const std::string bytes = disk_.contents(kAdoptedDatabase);
  bbolt::Layout layout;
  layout.pages = bytes.size() / bbolt::kPageSize;
  layout.root = layout.pages - 1;
  const auto file = disk_.open(kAdoptedDatabase, base::OpenMode::kCreate, 0600).value();
  ASSERT_TRUE(file->write_at(0, bytes + std::string(bbolt::kPageSize, '\0')).ok());
  ASSERT_TRUE(file->write_at(0, bbolt::head_pages(4, layout)).ok());
  EXPECT_EQ(marker(), "3");

  // etcd may have that number too, but its file has a free page.
  ++layout.pages;
  ASSERT_TRUE(file->write_at(0, bbolt::head_pages(4, layout)).ok());
  EXPECT_EQ(marker(), "");
}

TEST_F(Adoption, ARemovedMemberIsRefused) {
  write_log({kSelf, kOther}, 1, {Term(1), kSelf, Index(3)});
  write_database(WithRow(history(3), roster({kOther}), Bucket::kMembersRemoved, "1", "removed"));
  expect_refusal("was removed from its cluster");
}

// The member believed that it was the only voter, and acknowledged writes alone.
TEST_F(Adoption, ADirectoryOfEtcd35IsRefusedUnlessKeelsonHasServedIt) {
  const backends::Roster bucket = write_promotion();
  write_database(WithRow(history(3), bucket, Bucket::kCluster, "clusterVersion", "3.5.0"));
  for (int start = 0; start < 2; ++start) expect_refusal("upgrade every member to etcd 3.6");

  std::string attributes, by_keelson, by_etcd;
  base::wire::append_uint(attributes, 1, kSelf.value());
  base::wire::append_message(by_keelson, 1301, attributes);
  append(4, by_keelson);
  EXPECT_EQ(recovered_voters(), (std::vector<MemberId>{kSelf, kOther}));

  base::wire::append_bytes(by_etcd, 3, "/0/members/1/attributes");
  append(5, by_etcd);
  expect_refusal("keelson migrate");
}

TEST_F(Adoption, APromotionInTheLogOutweighsALaterRecordWithAFalseLearner) {
  const backends::Roster bucket = write_promotion();
  write_database(HistorySource(history(3), bucket));
  ASSERT_TRUE(
      open_log()->append_snapshot({Index(3), Term(1), true, native::conf_state(bucket)}).ok());
  EXPECT_EQ(recovered_voters(), (std::vector<MemberId>{kSelf, kOther}));
}

TEST_F(Adoption, TheStoredConfStateProvesAPromotionAndNothingElse) {
  write_log({kSelf}, 1, {Term(1), kSelf, Index(2)});
  backends::Roster bucket = roster({kSelf, kOther});
  bucket.members[kOther].is_learner = true;
  write_database(WithRow(history(2), bucket, Bucket::kMeta, "confState", R"({"voters":[7,8]})"));
  EXPECT_EQ(recovered_voters(), std::vector<MemberId>{kSelf}) << "left by a restore";
  write_database(WithRow(history(2), bucket, Bucket::kMeta, "confState", R"({"voters":[1,2]})"));
  EXPECT_EQ(recovered_voters(), (std::vector<MemberId>{kSelf, kOther}));
}

// Replay rejected the second learner and its promotion, and the member became the only voter.
TEST_F(Adoption, ALowerLimitOfLearnersDoesNotDropAVoter) {
  using Change = model::MembershipChange::Kind;
  write_log({kSelf}, 0, {Term(1), kSelf, Index(1)});
  append(2, joining(MemberId(3), Change::kAddLearner), EntryType::kConfChange);
  append(3, joining(kOther, Change::kAddLearner), EntryType::kConfChange);
  append(4, joining(kOther, Change::kPromote), EntryType::kConfChange);
  expect_refusal("promoted member 2, which --max-learners=1 rejects");
}

TEST_F(Adoption, ABucketThatLacksAVoterIsRefused) {
  write_log({kSelf, kOther}, 1, {Term(1), kSelf, Index(3)});
  const core::ConfState both = native::conf_state(roster({kSelf, kOther}));
  ASSERT_TRUE(open_log()->append_snapshot({Index(2), Term(1), true, both}).ok());
  write_database(HistorySource(history(3), roster({kSelf})));
  expect_refusal("member 2 is a voter, but not stored");
}

// A torn tail, and what else a crash has left, goes when all is certain, and not before.
TEST_F(Adoption, WhatTheStoreRefusesStaysAsItIs) {
  write_log({kSelf}, 3, {Term(1), kSelf, Index(4)});
  const std::string first = std::string(kAdoptedWal) + "/" + wal::SegmentName{}.text();
  std::string bytes = disk_.contents(first);
  const size_t end = bytes.find_last_not_of('\0') / 8 * 8 + 8;
  base::store_le64(bytes.data() + end, 100'000);
  disk_.set_contents(first, bytes);
  std::unique_ptr<base::File> file;
  for (const char* name : {"/data/member/wal/1.tmp", "/data/member/snap/db.tmp.1"}) {
    file = disk_.open(name, base::OpenMode::kCreate, 0600).value();
  }
  file.reset();
  write_database(HistorySource(history(3), roster({kSelf})));
  expect_refusal("entry 4 holds nothing known", absl::DataLossError("entry 4 holds nothing known"));
  EXPECT_OK(Life(disk_).start());
  EXPECT_TRUE(disk_.exists(first + ".broken"));
  EXPECT_FALSE(disk_.exists("/data/member/snap/db.tmp.1"));
}

native::NativeOptions forcing() {
  native::NativeOptions options = Life::small();
  options.force_new_cluster = true;
  return options;
}

// The entries after the commit index were discarded, although the cluster may have acknowledged
// them.
TEST_F(Adoption, ForceNewClusterLeavesTheOthersAndKeepsEveryEntry) {
  write_log({kSelf, kOther}, 3, {Term(4), kOther, Index(4)});
  const native::NativeOptions options = forcing();
  {
    Life life(disk_, options);
    ASSERT_OK(life.start());
    EXPECT_EQ(life.log().identity().member, kSelf);
    const History history = life.listener.history();
    EXPECT_EQ(history.at(4).data, "command 1");
    EXPECT_EQ(history.at(5), (Kept{1, "command 2"}));
    EXPECT_EQ(history.at(6), (Kept{4, "member "})) << "the removal of the other member";
    EXPECT_EQ(life.listener.leadership().term, Term(5));
  }
  disk_.kill();
  Life again(disk_, options);
  ASSERT_OK(again.start());
  EXPECT_EQ(again.listener.history().size(), 8u) << "once was enough";
}

TEST_F(Adoption, ForceNewClusterTakesUncommittedChangesOfMembers) {
  using Kind = model::MembershipChange::Kind;
  struct Case {
    const char* name;
    std::string change;
    uint64_t entries;  // after the start, with the new leader's first
  };
  const Case cases[] = {{"an addition", joining(MemberId(3)), 7},
                        {"the other's removal", joining(kOther, Kind::kRemove), 5},
                        {"its own removal", joining(kSelf, Kind::kRemove), 6},
                        {"a rejected addition", joining(kOther), 6}};
  for (const Case& each : cases) {
    SCOPED_TRACE(each.name);
    remove_log();
    write_log({kSelf, kOther}, 0, {Term(1), kOther, Index(2)});
    const core::Entry uncommitted[] = {{Term(1), Index(3), EntryType::kConfChange, each.change},
                                       {Term(1), Index(4), EntryType::kNormal, "the last write"}};
    ASSERT_TRUE(open_log()->append(uncommitted, {Term(1), kOther, Index(2)}).ok());
    // The second start, without the flag, reads what the first one wrote.
    uint64_t entries = each.entries;
    for (const native::NativeOptions& options : {forcing(), Life::small()}) {
      Life life(disk_, options);
      ASSERT_OK(life.start());
      EXPECT_EQ(life.listener.history().at(4).data, "the last write");
      EXPECT_EQ(life.listener.history().size(), entries++);
      EXPECT_TRUE(life.listener.leadership().is_leader);
    }
  }
}

// It removed all others too, and then waited for a leader forever.
TEST_F(Adoption, ForceNewClusterOnARemovedMemberNamesTheWayOut) {
  write_log({kSelf, kOther}, 1, {Term(1), kSelf, Index(3)});
  append(4, joining(kSelf, model::MembershipChange::Kind::kRemove), EntryType::kConfChange);
  EXPECT_THAT(error_message(Life(disk_, forcing()).start()),
              HasSubstr("keelson migrate --from native:/data"));

  write_database(WithRow(history(4), roster({kOther}), Bucket::kMembersRemoved, "1", "removed"));
  Life reader(disk_);
  ASSERT_OK(reader.log().read(reader.listener));
  EXPECT_EQ(reader.listener.history().size(), 4u);
}

// Half of a copied WAL was taken for a torn write.
TEST_F(Adoption, APartialCopyWithoutADatabaseFileIsRefused) {
  write_log({kSelf}, 40, {Term(1), kSelf, Index(41)});
  const std::string segment = std::string(kAdoptedWal) + "/" + wal::SegmentName{}.text();
  const std::string whole = disk_.contents(segment);
  const size_t records = whole.find_last_not_of('\0') / 8 * 8 + 8;
  native::NativeOptions options = Life::small();
  options.keep_database_current = true;
  for (size_t size = records / 2; size <= records; size += 4) {
    disk_.set_contents(segment, whole.substr(0, size));
    EXPECT_THAT(error_message(Life(disk_, options).start()), HasSubstr("partial copy")) << size;
    Life reader(disk_, options);
    EXPECT_THAT(error_message(reader.log().read(reader.listener)), HasSubstr("partial copy"));
  }
  disk_.set_contents(segment, whole);
  Life life(disk_, options);
  ASSERT_OK(life.start());
  EXPECT_EQ(life.listener.history().at(41).data, "command 39");
}

// Only a server of 3.6 reads these files, and only where the cluster is of that version.
TEST_F(Adoption, ACheckpointOfAnOlderClusterHasItsSnapFile) {
  for (const std::string version : {"3.6.0", "3.7.0"}) {
    const std::string folder = "/" + version;
    ASSERT_TRUE(disk_.make_dir(folder, 0700).ok());
    const WithRow rows(history(4), roster({kSelf}), Bucket::kCluster, "clusterVersion", version);
    ASSERT_TRUE(native::maybe_write_snap_file(disk_, folder, rows).ok());
    const std::vector<std::string> names = disk_.list(folder).value();
    if (version == "3.7.0") {
      EXPECT_TRUE(names.empty());
      continue;
    }
    EXPECT_EQ(names, std::vector<std::string>{"0000000000000001-0000000000000004.snap"});
    const WithRow older(history(3), roster({kSelf}), Bucket::kCluster, "clusterVersion", version);
    ASSERT_TRUE(native::maybe_write_snap_file(disk_, folder, older).ok());
    for (const size_t max_files : {0u, 2u, 1u}) {
      EXPECT_OK(native::remove_snap_files(disk_, folder, Index(1), max_files));
      EXPECT_EQ(disk_.exists(folder + "/0000000000000001-0000000000000003.snap"), max_files != 1);
    }
    EXPECT_OK(native::remove_snap_files(disk_, folder, Index(4)));
    EXPECT_TRUE(disk_.exists(folder + "/" + names.front())) << "the log goes on behind it";
    EXPECT_OK(native::remove_snap_files(disk_, folder, Index(5)));
    EXPECT_FALSE(disk_.exists(folder + "/" + names.front()));
  }
}

}  // namespace
}  // namespace keelson::tests
