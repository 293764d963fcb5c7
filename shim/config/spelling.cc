#include "shim/config/spelling.h"

#include <algorithm>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"

namespace keelson::config {

namespace {

size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char c : a) {
    size_t diagonal = row[0]++;
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t best = std::min({row[j] + 1, row[j - 1] + 1, diagonal + (c != b[j - 1])});
      diagonal = std::exchange(row[j], best);
    }
  }
  return row.back();
}

}  // namespace

const FlagSpec* similar_flag(std::string_view name) {
  std::string wanted = absl::AsciiStrToLower(std::string(name));
  std::ranges::replace(wanted, '_', '-');
  const FlagSpec* best = nullptr;
  size_t limit = std::min<size_t>(wanted.size() / 4, 2) + 1;
  for (const FlagSpec& spec : flag_table()) {
    if (spec.type == FlagType::kIgnored) continue;
    for (const std::string_view candidate : {spec.name, spec.yaml}) {
      if (candidate.empty() || wanted.size() >= candidate.size() + limit) continue;
      if (const size_t distance = edit_distance(wanted, candidate); distance < limit) {
        limit = distance;
        best = &spec;
      }
    }
  }
  return best;
}

}  // namespace keelson::config
