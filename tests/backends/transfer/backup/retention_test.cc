// Which backups retention deletes.
#include "backends/transfer/backup/server/retention.h"

#include <gmock/gmock.h>

namespace keelson::backup {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// The revision is also the hour at which it was taken.
FullEntry full_at(Revision hour, bool snapshot = true, bool manifest = true) {
  return {{hour, absl::UnixEpoch() + absl::Hours(hour)}, snapshot, manifest, 1};
}

std::vector<Revision> expired(const std::vector<FullEntry>& fulls, Revision verified,
                              const Retention& retention, const std::vector<TimeGap>& gaps = {}) {
  const FullName name = full_at(verified).name;
  std::vector<Revision> out;
  for (const FullEntry& full : plan_retention(fulls, name, {retention, {name.time, gaps}}).expired)
    out.push_back(full.name.revision);
  return out;
}

const std::vector<FullEntry> kFiveFulls = {full_at(10), full_at(20), full_at(30), full_at(40),
                                           full_at(50)};

TEST(Retention, KeepsEverythingWithoutLimits) {
  EXPECT_THAT(expired(kFiveFulls, 50, {}), IsEmpty());
}

TEST(Retention, KeepsTheNewestByCount) {
  EXPECT_THAT(expired(kFiveFulls, 50, {2, {}}), ElementsAre(10, 20, 30));
  EXPECT_THAT(expired(kFiveFulls, 50, {2, absl::Hours(1000)}), ElementsAre(10, 20, 30));
}

TEST(Retention, KeepsTheBackupThatTheOldestRestorePointNeeds) {
  EXPECT_THAT(expired(kFiveFulls, 50, {0, absl::Hours(15)}), ElementsAre(10, 20));
  EXPECT_THAT(expired(kFiveFulls, 50, {0, absl::Hours(20)}), ElementsAre(10, 20));
  EXPECT_THAT(expired(kFiveFulls, 50, {9, absl::Seconds(1)}), ElementsAre(10, 20, 30));
}

TEST(Retention, DoesNotCountTimeGaps) {
  const auto gap = [](int from, int to) {
    return TimeGap{full_at(from).name.time, full_at(to).name.time};
  };
  EXPECT_THAT(expired(kFiveFulls, 50, {0, absl::Hours(15)}, {gap(41, 50)}), ElementsAre(10));
  EXPECT_THAT(expired(kFiveFulls, 50, {0, absl::Hours(15)}, {gap(21, 49)}), IsEmpty());
  EXPECT_THAT(expired(kFiveFulls, 50, {0, absl::Hours(15)}, {gap(0, 30), gap(50, 900)}),
              ElementsAre(10, 20));
}

TEST(Retention, DeletesOnlyUnfinishedBackupsIfNoneIsVerified) {
  const RetentionPlan plan = plan_retention({full_at(10), full_at(20), full_at(30, true, false)},
                                            std::nullopt, {{1, {}}, {}, absl::ZeroDuration()});
  ASSERT_EQ(plan.expired.size(), 1U);
  EXPECT_EQ(plan.expired[0].name.revision, 30);
  EXPECT_FALSE(plan.expires({1, 1, {}}));
}

TEST(Retention, KeepsTheVerifiedBackupWhateverIsNewer) {
  EXPECT_THAT(expired(kFiveFulls, 30, {1, absl::Seconds(1)}), ElementsAre(10, 20));
}

TEST(Retention, DoesNotCountIncompleteBackups) {
  const std::vector<FullEntry> fulls = {
      full_at(5, true, false),  full_at(10), full_at(20), full_at(30, false, true),
      full_at(40, true, false), full_at(50)};
  EXPECT_THAT(expired(fulls, 50, {2, {}}), ElementsAre(5, 10));
}

TEST(Retention, KeepsTheSegmentsFromTheOldestBackup) {
  const RetentionPlan plan = plan_retention(kFiveFulls, full_at(50).name, {{2, {}}, {}});
  EXPECT_TRUE(plan.expires({35, 39, {}}));
  EXPECT_FALSE(plan.expires({35, 41, {}}));
  EXPECT_FALSE(plan.expires({41, 40, {}}));
}

}  // namespace
}  // namespace keelson::backup
