#include "backends/transfer/objects/text.h"

#include <algorithm>

#include "absl/time/time.h"

namespace keelson::objects {

std::optional<base::WallTime> parse_time(const std::string& text) {
  absl::Time parsed;
  if (!absl::ParseTime(absl::RFC3339_full, text, &parsed, nullptr)) return std::nullopt;
  return base::WallTime{
      absl::ToChronoNanoseconds(std::max(parsed, absl::UnixEpoch()) - absl::UnixEpoch())};
}

std::optional<std::string> percent_decode(std::string_view text) {
  std::string out = base::percent_decode(text);
  const auto escapes = static_cast<size_t>(std::ranges::count(text, '%'));
  return out.size() + 2 * escapes == text.size() ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace keelson::objects
