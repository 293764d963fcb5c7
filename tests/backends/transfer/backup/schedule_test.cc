// Intervals and cron expressions of --backup-schedule.
#include "backends/transfer/backup/server/schedule.h"

#include <gmock/gmock.h>

#include "tests/support/status.h"

namespace keelson::backup {
namespace {

// 2026-01-31 is a Saturday.
std::string next_after(const std::string& schedule, const std::string& time = "2026-01-31 14:05") {
  constexpr char kFormat[] = "%Y-%m-%d %H:%M";
  absl::Time previous;
  EXPECT_TRUE(absl::ParseTime(kFormat, time, &previous, nullptr));
  const absl::StatusOr<Schedule> parsed = Schedule::parse(schedule);
  if (!parsed.ok()) return error_message(parsed);
  return absl::FormatTime(kFormat, parsed->next(previous), absl::UTCTimeZone());
}

TEST(Schedule, AddsAnInterval) {
  EXPECT_EQ(next_after("6h"), "2026-01-31 20:05");
  EXPECT_EQ(next_after("1h30m"), "2026-01-31 15:35");
  EXPECT_EQ(next_after("7d"), "2026-02-07 14:05");
}

TEST(Schedule, FollowsCron) {
  EXPECT_EQ(next_after("* * * * *"), "2026-01-31 14:06");
  EXPECT_EQ(next_after("5 14 * * *"), "2026-02-01 14:05");
  EXPECT_EQ(next_after("0 */6 * * *"), "2026-01-31 18:00");
  EXPECT_EQ(next_after("2/20 3,14 * * *"), "2026-01-31 14:22");
  EXPECT_EQ(next_after("0 2 * * MON-fri"), "2026-02-02 02:00");
  EXPECT_EQ(next_after("0 0 * * 7"), "2026-02-01 00:00");
  EXPECT_EQ(next_after("0 0 31 * *"), "2026-03-31 00:00");
  EXPECT_EQ(next_after("0 0 29 feb *"), "2028-02-29 00:00");
  EXPECT_EQ(next_after("@weekly", "2026-02-01 00:00"), "2026-02-08 00:00");
}

TEST(Schedule, TakesEitherDayIfBothAreRestricted) {
  EXPECT_EQ(next_after("0 0 15 * 2"), "2026-02-03 00:00");
  EXPECT_EQ(next_after("0 0 15 * 2", "2026-02-11 00:00"), "2026-02-15 00:00");
}

TEST(Schedule, NamesTheMistake) {
  using testing::HasSubstr;
  EXPECT_THAT(next_after("0"), HasSubstr("at least 1s"));
  EXPECT_THAT(next_after("1w"), HasSubstr("such as 6h"));
  EXPECT_THAT(next_after("0 0 * * * *"), HasSubstr("five cron fields"));
  EXPECT_EQ(next_after("60 * * * *"), "invalid minute \"60\"");
  EXPECT_EQ(next_after("* 5-2 * * *"), "invalid hour \"5-2\"");
  EXPECT_EQ(next_after("*/0 * * * *"), "invalid minute \"*/0\"");
  EXPECT_EQ(next_after("* * * anf *"), "invalid month \"anf\"");
  EXPECT_EQ(next_after("0 0 30 2 *"), "that date never occurs");
}

}  // namespace
}  // namespace keelson::backup
