// Which timeline a restore takes, and when it asks.
#include "backends/transfer/backup/reader/timeline_choice.h"

#include <gtest/gtest.h>

namespace keelson::backup {
namespace {

absl::Time minute(int64_t count) {
  return absl::UnixEpoch() + absl::Minutes(count);
}

class ChooseTimeline : public testing::Test {
 protected:
  // Its revisions are the minutes in which it was written, and its writer was killed.
  Head& add(int64_t from, int64_t to, int parent = -1) {
    Head head;
    head.revision = to;
    head.created = minute(from);
    head.time = minute(to);
    head.writer_id = "killed";
    if (parent >= 0) head.parent = Parent{timelines_[static_cast<size_t>(parent)].name};
    const auto order = static_cast<int64_t>(timelines_.size());
    timelines_.push_back({timeline_name(minute(order), ClusterId(1), 0),
                          head,
                          {{{from, minute(from)}, true, true, 1}},
                          {}});
    return *timelines_.back().head;
  }

  // The index of the timeline, "ask" or "outside".
  std::string choice(const Target& target = {}) const {
    const absl::StatusOr<const Timeline*> chosen = choose_timeline(timelines_, target);
    if (chosen.ok()) return std::to_string(*chosen - timelines_.data());
    return absl::IsOutOfRange(chosen.status()) ? "outside" : "ask";
  }
  std::string at(int64_t time) const { return choice({{}, minute(time)}); }
  std::string at_revision(Revision revision) const { return choice({revision, {}}); }

  std::vector<Timeline> timelines_;
};

TEST_F(ChooseTimeline, UnrelatedOnesThatFollowEachOtherNeedATarget) {
  add(10, 20);
  add(30, 40);
  EXPECT_EQ(choice(), "ask");
  EXPECT_EQ(at(15), "0");
  EXPECT_EQ(at(25), "outside");
  EXPECT_EQ(at_revision(35), "1");
}

TEST_F(ChooseTimeline, TwoRestoresOfOneParentAreNoLine) {
  add(10, 20);
  add(30, 40, 0);
  EXPECT_EQ(choice(), "1");
  add(50, 60, 0);
  EXPECT_EQ(choice(), "ask");
  EXPECT_EQ(at(55), "2");
  add(55, 70, 0);
  EXPECT_EQ(at(65), "ask");
}

TEST_F(ChooseTimeline, AParentThatWentOnMustHaveBeenStoppedCleanly) {
  add(10, 35).heartbeats = 1;
  add(30, 40, 0);
  EXPECT_EQ(at(15), "0");
  EXPECT_EQ(at(32), "ask");
  EXPECT_EQ(at(38), "ask");
  timelines_[0].head->writer_id.clear();
  EXPECT_EQ(at(38), "1");
  EXPECT_EQ(at(32), "ask");
  EXPECT_EQ(choice(), "ask");
}

TEST_F(ChooseTimeline, AStoreThatRanBesideItsParentForLongHasNotReplacedIt) {
  Head& production = add(10, 500);
  production.heartbeats = 1;
  production.writer_id.clear();
  timelines_[0].fulls[0].name = {400, minute(400)};
  add(30, 600, 0);
  EXPECT_EQ(at(100), "ask");
  EXPECT_EQ(at(550), "ask");
}

TEST_F(ChooseTimeline, NoTimeIsTrustedThatAClockWhichWasBehindHasSkipped) {
  add(100, 200);
  add(10, 400, 0).time_gaps = {{minute(20), minute(300)}};
  EXPECT_EQ(at(150), "0");
  EXPECT_EQ(at(250), "outside");
  EXPECT_EQ(at(350), "1");
}

TEST_F(ChooseTimeline, AnUnusableOneCountsWhateverItsName) {
  add(30, 40);
  timelines_[0].fulls.clear();
  timelines_[0].chain = {{31, 40, minute(40)}};
  add(10, 20);
  EXPECT_EQ(choice(), "ask");
}

TEST_F(ChooseTimeline, ACopyThatRanWhileTheOriginalWasStoppedIsNotItsHistory) {
  Head& original = add(10, 90);
  original.heartbeats = 1;
  original.writer_id.clear();
  original.time_gaps = {{minute(20), minute(80)}};
  add(30, 40, 0);
  EXPECT_EQ(at(35), "ask");
  EXPECT_EQ(at(50), "0");
}

TEST_F(ChooseTimeline, ARevisionInBothNeedsEqualHistories) {
  add(10, 20);
  add(15, 40, 0).parent->revision = 17;
  EXPECT_EQ(at_revision(17), "0");
  EXPECT_EQ(at_revision(18), "ask");
  EXPECT_EQ(at_revision(21), "1");
}

TEST_F(ChooseTimeline, OneWithoutFilesCountsOnlyIfItIsTheNewest) {
  add(10, 20);
  add(11, 12);
  timelines_[1].fulls.clear();
  EXPECT_EQ(at(15), "ask");
  std::swap(timelines_[0].name, timelines_[1].name);
  std::swap(timelines_[0], timelines_[1]);
  EXPECT_EQ(choice(), "1");
}

TEST_F(ChooseTimeline, AMergedOneServesOnlyThePointsThatTheOtherLacks) {
  add(1, 5);
  add(10, 20, 0);
  add(11, 19, 0);
  timelines_[1].head->merged_into = timelines_[2].name;
  EXPECT_EQ(choice(), "ask") << "revision 20 would be lost";
  add(12, 30, 0);
  timelines_[2].fulls.clear();
  timelines_[2].head->merged_into = timelines_[3].name;
  EXPECT_EQ(choice(), "3");
  EXPECT_EQ(at(15), "3");
  EXPECT_EQ(at_revision(15), "3");
  EXPECT_EQ(at(10), "1");
  EXPECT_EQ(at(3), "0");
  timelines_[3].fulls.clear();
  EXPECT_EQ(choice(), "ask");
}

TEST_F(ChooseTimeline, AHeadThatNamesItselfAsParentEnds) {
  Head& head = add(10, 20);
  head.parent = Parent{timelines_[0].name};
  EXPECT_EQ(choice(), "0");
}

}  // namespace
}  // namespace keelson::backup
