#include "backends/transfer/backup/server/schedule.h"

#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "api/base/duration_text.h"
#include "api/base/status.h"

namespace keelson::backup {

namespace {

struct CronField {
  const char* name;
  int min, max;
  std::string_view words = {};  // three letters for each value, from `min`
};
constexpr CronField kMinuteField = {"minute", 0, 59}, kHourField = {"hour", 0, 23},
                    kDayField = {"day of the month", 1, 31},
                    kMonthField = {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                    kWeekdayField = {"day of the week", 0, 7, "sunmontuewedthufrisat"};

constexpr std::pair<std::string_view, const char*> kMacros[] = {
    {"@hourly", "0 * * * *"}, {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
    {"@weekly", "0 0 * * 0"}, {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"}};

bool parse_value(const std::string& text, const CronField& field, int& out) {
  const size_t word = text.size() == 3 ? field.words.find(text) : std::string_view::npos;
  if (word != std::string_view::npos && word % 3 == 0) {
    out = field.min + static_cast<int>(word / 3);
    return true;
  }
  return absl::SimpleAtoi(text, &out) && out >= field.min && out <= field.max;
}

// "*", "N" or "N-M", each with an optional "/STEP".
bool parse_item(const std::string& item, const CronField& field, std::bitset<64>& out) {
  const std::vector<std::string> stepped = absl::StrSplit(item, absl::MaxSplits('/', 1));
  const std::vector<std::string> bounds = absl::StrSplit(stepped[0], absl::MaxSplits('-', 1));
  int first = field.min, last = field.max, step = 1;
  if (stepped.size() == 2 && (!absl::SimpleAtoi(stepped[1], &step) || step < 1 || step > field.max))
    return false;
  if (stepped[0] != "*") {
    if (!parse_value(bounds[0], field, first)) return false;
    if (bounds.size() == 2 && !parse_value(bounds[1], field, last)) return false;
    if (bounds.size() == 1 && stepped.size() == 1) last = first;
  }
  for (int value = first; value <= last; value += step) out.set(static_cast<size_t>(value));
  return first <= last;
}

absl::StatusOr<std::bitset<64>> parse_field(const std::string& text, const CronField& field) {
  std::bitset<64> out;
  for (const std::string& item : std::vector<std::string>(absl::StrSplit(text, ','))) {
    if (!parse_item(item, field, out))
      return absl::InvalidArgumentError("invalid " + std::string(field.name) + " \"" + item + "\"");
  }
  return out;
}

}  // namespace

absl::StatusOr<Schedule> Schedule::parse(const std::string& text) {
  Schedule out;
  if (const std::optional<base::Duration> interval = base::parse_duration(text)) {
    out.interval_ = absl::FromChrono(*interval);
    if (out.interval_ >= absl::Seconds(1)) return out;
    return absl::InvalidArgumentError("the interval must be at least 1s");
  }
  std::string expression = absl::AsciiStrToLower(text);
  for (const auto& [macro, expansion] : kMacros) {
    if (expression == macro) expression = expansion;
  }
  const std::vector<std::string> fields =
      absl::StrSplit(expression, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (fields.size() != 5) {
    return absl::InvalidArgumentError(
        "expected an interval such as 6h or 7d, or five cron fields such as \"0 */6 * * *\"");
  }
  KEELSON_ASSIGN_OR_RETURN(out.minutes_, parse_field(fields[0], kMinuteField));
  KEELSON_ASSIGN_OR_RETURN(out.hours_, parse_field(fields[1], kHourField));
  KEELSON_ASSIGN_OR_RETURN(out.days_, parse_field(fields[2], kDayField));
  KEELSON_ASSIGN_OR_RETURN(out.months_, parse_field(fields[3], kMonthField));
  KEELSON_ASSIGN_OR_RETURN(out.weekdays_, parse_field(fields[4], kWeekdayField));
  if (out.weekdays_[7]) out.weekdays_.set(0);
  out.either_day_ = fields[2] != "*" && fields[4] != "*";
  if (out.next(absl::UnixEpoch()) != absl::InfiniteFuture()) return out;
  return absl::InvalidArgumentError("that date never occurs");
}

bool Schedule::matches(absl::CivilDay day) const {
  const bool by_date = days_[static_cast<size_t>(day.day())];
  // Abseil counts from Monday, cron from Sunday.
  const bool by_weekday = weekdays_[(static_cast<size_t>(absl::GetWeekday(day)) + 1) % 7];
  return months_[static_cast<size_t>(day.month())] &&
         (either_day_ ? by_date || by_weekday : by_date && by_weekday);
}

absl::Time Schedule::next(absl::Time previous) const {
  if (interval_ != absl::ZeroDuration()) return previous + interval_;
  constexpr int kDaysBetweenLeapDays = 8 * 366;
  absl::CivilMinute minute = absl::ToCivilMinute(previous, absl::UTCTimeZone()) + 1;
  const absl::CivilDay limit = absl::CivilDay(minute) + kDaysBetweenLeapDays;
  while (minute < limit) {
    if (!matches(absl::CivilDay(minute))) {
      minute = absl::CivilDay(minute) + 1;
    } else if (hours_[static_cast<size_t>(minute.hour())] &&
               minutes_[static_cast<size_t>(minute.minute())]) {
      return absl::FromCivil(minute, absl::UTCTimeZone());
    } else {
      ++minute;
    }
  }
  return absl::InfiniteFuture();
}

}  // namespace keelson::backup
