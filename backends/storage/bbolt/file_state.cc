#include "backends/storage/bbolt/file_state.h"

#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::bbolt {

void FileState::release(uint64_t oldest_read) {
  std::vector<Extent> extents;
  for (; can_release() && replaced.front().txid <= oldest_read; replaced.pop_front()) {
    for (const Extent& extent : replaced.front().extents) {
      replaced_pages -= extent.count;
      extents.push_back(extent);
    }
  }
  if (!extents.empty()) free.add(std::move(extents));
}

// Only the first and the last sector of a meta page have content, and the tree sum does not depend
// on the high-water mark. So the page in effect is valid however its write is torn. A loaded one is
// written again too: it may be in the system's cache only, or have another kind of checksum.
absl::Status mirror_meta_page(base::File& file, FileState& state) {
  KEELSON_CHECK(state.txid > 0, "the file has a state");
  const uint64_t other = 1 - state.meta_page;
  if (state.older_txid == 0 || state.layout.pages != state.free.end()) {
    state.layout.pages = state.free.end();
    KEELSON_RETURN_IF_ERROR(file.write_at(state.meta_page * kPageSize,
                                          meta_page(state.txid, state.layout, state.meta_page)));
    KEELSON_RETURN_IF_ERROR(file.sync_data());
  }
  KEELSON_RETURN_IF_ERROR(
      file.write_at(other * kPageSize, meta_page(state.txid - 1, state.layout, other)));
  KEELSON_RETURN_IF_ERROR(file.sync_data());
  state.older_txid = state.txid;
  return absl::OkStatus();
}

}  // namespace keelson::bbolt
