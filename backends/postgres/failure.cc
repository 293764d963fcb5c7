#include "backends/postgres/failure.h"

#include <algorithm>
#include <utility>

namespace keelson::postgres {

absl::StatusCode failure_of(std::string_view sqlstate) {
  // Connection exceptions, shutdowns and ended sessions, and what ends a session that stays too
  // long in a transaction.
  for (std::string_view over : {"08", "57P", "25P03", "25P04"}) {
    if (sqlstate.starts_with(over)) return sql::kConnectionLost;
  }
  if (sqlstate.empty() || sqlstate == "40003") return sql::kConnectionLost;  // completion unknown
  // Unique keys; serialization and deadlocks.
  if (sqlstate == "23505" || sqlstate.starts_with("40")) return sql::kConflict;
  // A read-only transaction, a full disk.
  if (sqlstate == "25006" || sqlstate == "53100") return sql::kNoWrites;
  return sql::kRejected;
}

// sql::Sockets that begin with a tab are one sentence.
std::string one_line(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r";
  std::string out;
  bool tabbed = false;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const bool goes_on = std::exchange(tabbed, line.starts_with('\t')) && tabbed;
    std::string_view separator = out.empty() ? "" : goes_on ? " " : "; ";
    for (size_t at = line.find_first_not_of(kBlanks); at != std::string_view::npos;) {
      const size_t end = std::min(line.find_first_of(kBlanks, at), line.size());
      out.append(separator).append(line.substr(at, end - at));
      separator = " ";
      at = line.find_first_not_of(kBlanks, end);
    }
  }
  return out;
}

}  // namespace keelson::postgres
