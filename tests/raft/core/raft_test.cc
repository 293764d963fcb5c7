// What no cluster of honest members shows: logs that crashes left torn, members that lost their
// history, and messages that make no sense.

#include "raft/core/raft.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

#include "tests/support/raft_member.h"
#include "tests/support/seeded_random.h"

namespace keelson::core {
namespace {

using testing::HasSubstr;

constexpr MemberId kSelf{1}, kOther{2}, kThird{3};

// A member of three, whose log has entries of these terms behind the three that added the members.
RestoredState restored(const std::vector<uint64_t>& terms, Index commit = Index(3)) {
  tests::RaftDisk disk = tests::bootstrapped_disk(3);
  disk.store = Index(3);
  for (uint64_t term : terms) {
    Entry next = tests::text_entry("e");
    next.term = disk.state.term = Term(term);
    next.index = disk.last().index.next();
    disk.entries.push_back(std::move(next));
  }
  disk.state.commit = commit;
  return disk.restored(Members({{1, 2, 3}, {}, {}, {}}));
}

Entry entry(uint64_t term, uint64_t index) {
  Entry out;
  out.term = Term(term);
  out.index = Index(index);
  return out;
}

class RaftTest : public testing::Test {
 protected:
  Raft start(RestoredState from) {
    Config config;
    config.self = kSelf;
    return {config, std::move(from), random_};
  }
  tests::SeededRandom random_{1};
};

Message append(Term term, Position before, Index commit) {
  Message out;
  out.type = MessageType::kAppend;
  out.from = kOther;
  out.to = kSelf;
  out.term = term;
  out.index = before.index;
  out.log_term = before.term;
  out.commit = commit;
  return out;
}

TEST_F(RaftTest, ALaterChangeOfMembersProvesTheEarlierOne) {
  RestoredState from = restored({2});
  for (const char* what : {"learner", "add"}) {
    Entry change = tests::change_entry(what, MemberId(4));
    change.term = Term(2);
    change.index = from.entries.back().index.next();
    from.entries.push_back(std::move(change));
  }
  Raft raft = start(std::move(from));
  EXPECT_EQ(raft.commit(), Index(5));
  raft.campaign();
  EXPECT_EQ(raft.role(), Role::kFollower) << "it would count the voters before that change";
}

TEST_F(RaftTest, AnEntryProvesItsTerm) {
  RestoredState from = restored({2, 5});
  from.state.term = Term(2);
  from.state.vote = kOther;
  const Raft raft = start(std::move(from));
  EXPECT_EQ(raft.term(), Term(5));
  EXPECT_EQ(raft.vote(), MemberId());
}

TEST_F(RaftTest, AnotherHistoryEndsTheMember) {
  Raft raft = start(restored({2, 2}, Index(5)));
  raft.step(append(Term(4), {Index(5), Term(3)}, Index(5)));
  EXPECT_THAT(raft.output().fatal_error, HasSubstr("histories have diverged"));
}

// The member ignored entries below its commit index, and acknowledged that index to a leader whose
// log was another one. It then waited without a word.
TEST_F(RaftTest, ALeaderThatLacksCommittedEntriesEndsTheMember) {
  for (const bool compacted : {false, true}) {
    RestoredState from = restored({2, 2, 2}, Index(6));
    from.applied = Index(6);
    Raft raft = start(std::move(from));
    if (compacted) raft.compact_log(Index(6));

    Message repeated = append(Term(4), {Index(3), Term(1)}, Index(4));
    repeated.entries = {entry(2, 4)};
    raft.step(repeated);
    EXPECT_EQ(raft.output().fatal_error, "");

    Message diverged = append(Term(4), {Index(4), Term(2)}, Index(4));
    diverged.entries = {entry(4, 5)};
    raft.step(diverged);
    const Output output = raft.output();
    EXPECT_THAT(output.fatal_error, HasSubstr("committed entry 5 conflicts"));
    EXPECT_TRUE(output.messages_after_save.empty());
  }
}

TEST_F(RaftTest, ASecondLeaderOfATermEndsTheMember) {
  Raft raft = start(restored({}));
  raft.step(append(Term(2), {Index(3), Term(1)}, Index(3)));
  EXPECT_EQ(raft.output().fatal_error, "");
  Message other = append(Term(2), {Index(3), Term(1)}, Index(3));
  other.from = kThird;
  raft.step(other);
  EXPECT_THAT(raft.output().fatal_error, HasSubstr("two leaders in term 2"));
}

TEST_F(RaftTest, AnOldSaveSaysNothingOfWhatReplacedIt) {
  Raft raft = start(restored({}));
  const auto first_ones = [](Message message) {
    message.entries = {entry(2, 4), entry(2, 5)};
    return message;
  };
  raft.step(first_ones(append(Term(2), {Index(3), Term(1)}, Index(3))));
  const SaveMark first = raft.output().mark;
  Message other = append(Term(3), {Index(3), Term(1)}, Index(3));
  other.entries.push_back(entry(3, 4));
  raft.step(other);
  raft.output();
  // A leader that never heard of term 3's entry brings the first ones back.
  raft.step(first_ones(append(Term(4), {Index(3), Term(1)}, Index(3))));
  const SaveMark last = raft.output().mark;
  raft.report_saved(first);
  EXPECT_EQ(raft.saved_index(), Index(3)) << "the disk is about to replace them";
  raft.report_saved(last);
  EXPECT_EQ(raft.saved_index(), Index(5));
}

TEST_F(RaftTest, IgnoresWhatMakesNoSense) {
  Raft raft = start(restored({2}));
  const auto unmoved = [&](Message message) {
    raft.step(std::move(message));
    const Output out = raft.output();
    return out.fatal_error.empty() && !out.needs_save() && out.messages.empty() &&
           out.messages_after_save.empty() && raft.term() == Term(2) && raft.leader() == MemberId();
  };
  const Message good = append(Term(2), {Index(4), Term(2)}, Index(3));
  Message bad = good;
  bad.to = kThird;
  EXPECT_TRUE(unmoved(bad)) << "for another member";
  bad = good;
  bad.from = kSelf;
  EXPECT_TRUE(unmoved(bad)) << "from itself";
  bad = good;
  bad.term = Term(UINT64_MAX);
  EXPECT_TRUE(unmoved(bad)) << "a term behind which there is none";
  bad = good;
  bad.entries = {entry(2, 6)};
  EXPECT_TRUE(unmoved(bad)) << "a gap";
  bad.entries = {entry(2, 5), entry(1, 6)};
  EXPECT_TRUE(unmoved(bad)) << "terms that fall";
  bad.entries = {entry(3, 5)};
  EXPECT_TRUE(unmoved(bad)) << "an entry of a later term";
  bad = good;
  bad.type = MessageType::kSnapshot;
  EXPECT_TRUE(unmoved(bad)) << "a snapshot without one";
  bad.snapshot = Snapshot{Index(9), Term(2), {}, ""};
  EXPECT_TRUE(unmoved(bad)) << "a cluster without voters";
  bad = good;
  bad.type = MessageType::kReadIndex;
  EXPECT_TRUE(unmoved(bad)) << "a read without an id";
  bad = good;
  bad.type = MessageType::kAppendResponse;
  bad.from = MemberId(9);
  bad.term = Term(8);
  EXPECT_TRUE(unmoved(bad)) << "an answer of no member, in a later term";
  EXPECT_FALSE(unmoved(good));
}

// A heartbeat may come late, or from a follower's view early: only a commit beyond the log is
// wrong.
TEST_F(RaftTest, ACommitBeyondTheLogEndsTheMember) {
  Raft raft = start(restored({2}));
  Message heartbeat = append(Term(2), {}, Index(4));
  heartbeat.type = MessageType::kHeartbeat;
  raft.step(heartbeat);
  EXPECT_EQ(raft.output().fatal_error, "");
  EXPECT_EQ(raft.commit(), Index(4));
  heartbeat.commit = Index(5);
  raft.step(heartbeat);
  EXPECT_THAT(raft.output().fatal_error, HasSubstr("the disk lost synced data"));
}

}  // namespace
}  // namespace keelson::core
