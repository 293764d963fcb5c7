// When a store is told that it lacks writes of its backups, and when it must not be.
#include "backends/transfer/backup/server/missing_writes.h"

#include <gmock/gmock.h>

#include "api/base/shell.h"
#include "backends/transfer/backup/server/missing_writes_monitor.h"

namespace keelson::backup {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr absl::Time kNoticed = absl::FromUnixSeconds(10'000);

// A timeline that this store has written from here, until `age_seconds` ago.
RelatedTimeline written_here(const std::string& name, int age_seconds) {
  RelatedTimeline out{name, {}, true, true};
  out.head.time = kNoticed - absl::Seconds(age_seconds);
  out.head.heartbeats = 100;
  return out;
}

RelatedTimeline written_elsewhere(const std::string& name, int age_seconds) {
  RelatedTimeline out = written_here(name, age_seconds);
  out.same_place = false;
  return out;
}

std::vector<std::string> predecessors_of(const RelatedTimeline& own,
                                         const std::vector<RelatedTimeline>& others) {
  std::vector<std::string> out;
  for (const RelatedTimeline& each : choose_predecessors(own.name, own.head, others))
    out.push_back(each.name);
  return out;
}

std::vector<std::string> predecessors_of_new(const std::vector<RelatedTimeline>& others) {
  return predecessors_of({"z", {}}, others);
}

TEST(Predecessors, AreTheLastHereAndALaterOneOfTheCluster) {
  EXPECT_THAT(predecessors_of_new({written_here("a", 10), written_here("b", 20)}),
              ElementsAre("a"));
  EXPECT_THAT(predecessors_of_new({written_here("a", 10), written_elsewhere("b", 20)}),
              ElementsAre("a"));
  EXPECT_THAT(predecessors_of_new({written_here("a", 20), written_elsewhere("b", 10)}),
              ElementsAre("a", "b"));
}

TEST(Predecessors, AreNoOtherClusterAndNoUnusedTimeline) {
  RelatedTimeline other = written_elsewhere("a", 0), renamed = written_elsewhere("b", 0),
                  unused = written_here("c", 0);
  other.same_cluster = false;
  renamed.renamed = true;
  unused.head.heartbeats = 0;
  EXPECT_THAT(predecessors_of_new({other, renamed, unused}), IsEmpty());
}

TEST(Predecessors, FollowDescentIfAClockWasAhead) {
  RelatedTimeline child = written_here("b", 10);
  child.head.parent = Parent{"a", 100};
  EXPECT_THAT(predecessors_of_new({written_here("a", -86'400), child}), ElementsAre("b"));
}

TEST(Predecessors, OfAContinuedTimelineRanHereAfterIt) {
  const RelatedTimeline own = written_here("b", 20);
  EXPECT_THAT(predecessors_of(own, {written_here("c", 10)}), ElementsAre("c"));
  EXPECT_THAT(predecessors_of(
                  own, {written_here("a", 10), written_here("c", 30), written_elsewhere("d", 10)}),
              IsEmpty());
}

class MissingWritesDecision : public testing::Test {
 protected:
  std::vector<std::string> missing() const {
    std::vector<std::string> out;
    for (const MissingWrites& each : find_missing_writes(origin_, predecessor_, kNoticed))
      out.push_back(each.timeline);
    return out;
  }
  MissingWrites first() const { return find_missing_writes(origin_, predecessor_, kNoticed).at(0); }
  void add_earlier_loss() { predecessor_.missing.emplace_back().timeline = "a"; }

  StoreOrigin origin_;
  Predecessor predecessor_{written_here("b", 1), Coverage::kLacks, 200};
};

TEST_F(MissingWritesDecision, NeedsEvidenceAndARestorePoint) {
  EXPECT_THAT(missing(), ElementsAre("b"));
  for (const Revision nothing : {0, 1}) {
    predecessor_.last_revision = nothing;
    EXPECT_THAT(missing(), IsEmpty());
  }
  predecessor_.last_revision = 200;
  for (const Coverage coverage : {Coverage::kHas, Coverage::kUnknown}) {
    predecessor_.coverage = coverage;
    EXPECT_THAT(missing(), IsEmpty());
  }
}

TEST_F(MissingWritesDecision, IsInheritedUntilARestore) {
  add_earlier_loss();
  EXPECT_THAT(missing(), ElementsAre("a", "b"));
  predecessor_.coverage = Coverage::kUnknown;
  EXPECT_THAT(missing(), ElementsAre("a"));
  origin_.chosen = true;
  EXPECT_THAT(missing(), IsEmpty());
}

TEST_F(MissingWritesDecision, EndsWhenTheRightDataIsBack) {
  add_earlier_loss();
  predecessor_.has_what_it_lacked = true;
  EXPECT_THAT(missing(), IsEmpty());
}

TEST_F(MissingWritesDecision, ConcernsANewClusterOnlyIfItIsEmpty) {
  predecessor_.timeline.same_cluster = false;
  EXPECT_THAT(missing(), IsEmpty());
  origin_.empty = true;
  EXPECT_THAT(missing(), ElementsAre("b"));
}

TEST_F(MissingWritesDecision, ConcernsAStoreFromBeforeARestore) {
  predecessor_.timeline.same_cluster = false;
  predecessor_.store_ran_before = true;
  EXPECT_THAT(missing(), ElementsAre("b"));
}

TEST_F(MissingWritesDecision, ConcernsABumpOnlyIfNoOperatorCausedIt) {
  predecessor_.coverage = Coverage::kLostBeforeBump;
  EXPECT_THAT(missing(), IsEmpty());
  origin_.noticed_loss = true;
  EXPECT_THAT(missing(), ElementsAre("b"));
  predecessor_.tables_replaced = true;
  EXPECT_THAT(missing(), IsEmpty());
}

TEST_F(MissingWritesDecision, WaitsOnlyForAStoreThatMayRunElsewhere) {
  EXPECT_LE(first().warn_from, kNoticed);
  predecessor_.timeline = written_elsewhere("b", 1);
  EXPECT_EQ(first().warn_from, kNoticed + absl::Seconds(40));
  predecessor_.timeline = written_elsewhere("b", 3600);
  EXPECT_LE(first().warn_from, kNoticed);
}

TEST_F(MissingWritesDecision, IsNotEndedByALateHead) {
  Head head = predecessor_.timeline.head;
  ++head.heartbeats;
  EXPECT_FALSE(is_served_elsewhere(first(), head));
  head.heartbeats += 2;
  EXPECT_TRUE(is_served_elsewhere(first(), head));
}

TEST(ShellWord, QuotesOnlyWhatAShellWouldChange) {
  EXPECT_EQ(base::shell_word("/mnt/backups"), "/mnt/backups");
  EXPECT_EQ(base::shell_word("s3://b/p?region=a&x=it's"), R"('s3://b/p?region=a&x=it'"'"'s')");
  EXPECT_EQ(base::shell_word(""), "''");
}

class AtStart : public testing::Test {
 protected:
  void add(RelatedTimeline timeline, Coverage coverage) {
    timeline.head.revision = 50;
    all_.push_back({std::move(timeline), coverage});
  }
  std::vector<MissingWrites> missing() const {
    return find_missing_at_start(origin_, can_fail_over_, all_, kNoticed);
  }
  std::vector<std::string> lacked() const {
    std::vector<std::string> out;
    for (const MissingWrites& each : missing()) out.push_back(each.timeline);
    return out;
  }

  StoreOrigin origin_;
  bool can_fail_over_ = false;
  std::vector<ComparedTimeline> all_;
};

TEST_F(AtStart, AStoreBehindItsLastTimelineLacksWrites) {
  add(written_here("a", 500), Coverage::kHas);
  EXPECT_THAT(lacked(), IsEmpty());
  add(written_here("b", 10), Coverage::kLacks);
  EXPECT_THAT(lacked(), ElementsAre("b"));
  origin_.chosen = true;
  EXPECT_THAT(lacked(), IsEmpty());
}

TEST_F(AtStart, AStoreOwesNothingToItsCopies) {
  add(written_here("a", 500), Coverage::kUnknown);
  add(written_elsewhere("b", 10), Coverage::kLacks);
  EXPECT_THAT(lacked(), IsEmpty());
}

TEST_F(AtStart, AStoreThatHasGoneOnIsNotStopped) {
  add(written_here("a", 500), Coverage::kLacks);
  add(written_here("b", 10), Coverage::kHas);
  all_.back().missing.push_back({"a", 50, kNoticed, 100, absl::InfinitePast()});
  EXPECT_THAT(lacked(), IsEmpty());
}

TEST_F(AtStart, AMemberFollowsItsClusterToALaterTimeline) {
  add(written_here("a", 500), Coverage::kLacks);
  add(written_elsewhere("b", 10), Coverage::kHas);
  EXPECT_THAT(lacked(), IsEmpty());
}

TEST_F(AtStart, TheRightDataMayComeBack) {
  add(written_here("a", 500), Coverage::kHas);
  add(written_here("b", 10), Coverage::kLacks);
  all_.back().missing.push_back({"a", 50, kNoticed, 100, absl::InfinitePast()});
  EXPECT_THAT(lacked(), IsEmpty());
}

TEST_F(AtStart, OnlyAFailoverGoesOnAfterItsBump) {
  add(written_here("a", 10), Coverage::kLostBeforeBump);
  origin_.noticed_loss = true;
  EXPECT_THAT(lacked(), ElementsAre("a"));
  can_fail_over_ = true;
  EXPECT_THAT(lacked(), IsEmpty());
}

TEST_F(AtStart, AWriterThatMayBeRunningGetsTimeToShowIt) {
  add(written_here("a", 10), Coverage::kLacks);
  EXPECT_LE(missing().at(0).warn_from, kNoticed);
  all_[0].timeline.head.writer_id = "a process";
  EXPECT_EQ(missing().at(0).warn_from, kNoticed + absl::Seconds(40));
  all_[0].timeline.head.time -= absl::Hours(1);
  EXPECT_LE(missing().at(0).warn_from, kNoticed);
}

}  // namespace
}  // namespace keelson::backup
