#include "shim/diagnostics/resource_table.h"

#include "absl/hash/hash.h"
#include "api/base/check.h"
#include "api/kubernetes/keys.h"

namespace keelson::diagnostics {

ResourceCounts& ResourceTable::counts_of(std::string_view path) {
  size_t at = absl::Hash<std::string_view>()(path) % index_.size();
  for (; index_[at] != 0; at = (at + 1) % index_.size()) {
    Entry& entry = entries_[index_[at] - 1];
    if (entry.path() == path) return entry.counts;
  }
  if (full()) return other_;
  KEELSON_CHECK(path.size() <= kubernetes::kMaxResourcePath, "split_key() bounds a path");
  Entry& entry = entries_[size_++];
  entry.size = path.copy(entry.bytes.data(), path.size());
  index_[at] = static_cast<uint16_t>(size_);
  return entry.counts;
}

}  // namespace keelson::diagnostics
