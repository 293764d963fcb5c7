#include "backends/native/repair/withheld_entries.h"

#include <vector>

#include "api/base/status.h"

namespace keelson::native {

void WithheldEntries::add(const core::Entry& entry) {
  wal_.terms().add({entry.index, entry.term});
  committed_ = entry.index;
}

absl::Status WithheldEntries::deliver_some(backends::LogListener& listener) {
  constexpr size_t kBatchBytes = size_t{4} << 20;
  std::vector<core::Entry> entries;
  size_t bytes = 0;
  absl::Status decrypted;
  KEELSON_RETURN_IF_ERROR(wal_.read(delivered_.next(), committed_, [&](const core::Entry& stored) {
    decrypted = encryption_.to_plaintext(entries.emplace_back(stored));
    bytes += stored.data.size() + sizeof stored;
    return decrypted.ok() && bytes < kBatchBytes;
  }));
  KEELSON_RETURN_IF_ERROR(decrypted);
  delivered_ = entries.back().index;
  return deliver_entries(entries, members_, listener);
}

}  // namespace keelson::native
