#include "cli/undo/plan/neighbours.h"

#include "absl/strings/ascii.h"

namespace keelson::undo {

std::string_view find_neighbour(const Entries& entries, const std::string& prefix) {
  if (prefix.empty() || absl::ascii_ispunct(static_cast<unsigned char>(prefix.back()))) return "";
  const auto inside = entries.lower_bound(prefix + "/");
  const bool is_directory = inside != entries.end() && inside->first.starts_with(prefix + "/");
  const bool is_whole_name = is_directory || entries.contains(prefix);
  for (auto each = entries.upper_bound(prefix);
       each != entries.end() && each->first.starts_with(prefix); ++each) {
    const size_t slash = each->first.find('/', prefix.size());
    const bool has_longer_name = slash != prefix.size();
    if (has_longer_name && (is_whole_name || slash != std::string::npos)) return each->first;
  }
  return "";
}

}  // namespace keelson::undo
