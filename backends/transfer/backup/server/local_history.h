// The changes of this member, from the change buffer or else from the store's history, and how they
// compare with a timeline. Thread-safe.
#pragma once

#include <optional>
#include <vector>

#include "api/base/waiter.h"
#include "backends/transfer/backup/server/change_buffer.h"
#include "backends/transfer/backup/server/context.h"

namespace keelson::backup {

class LocalHistory {
 public:
  LocalHistory(const Context& context, ChangeBuffer& buffer) : context_(context), buffer_(buffer) {}

  // Blocks for a few seconds at most.
  Position synchronize();
  // For shutdown, when the quorum may be gone: running and later barriers give up soon.
  void hurry() { waiter_.stop(); }

  // Whole revisions from `from` to at most `to`, until they exceed `max_bytes`. Nothing if `from`
  // has been compacted, or not applied yet.
  std::optional<std::vector<model::RecordRef>> read(Revision from, Revision to,
                                                    size_t max_bytes) const;
  // The oldest revision that read() can return.
  Revision first_available() const;

  // `records` are all changes of one revision.
  RevisionDigest digest(std::span<const model::RecordRef> records) const;

  // REQUIRES: `position` was taken after `head` was read.
  Match match(const Head& head, const Position& position) const;
  // Likewise, but by the changes of keys alone, whatever the log's index is.
  Match match_changes(const Head& head, const Position& position) const;
  // Whether the store has the changes of a timeline with this head, which reaches the revision
  // `last`. REQUIRES: as match().
  absl::StatusOr<Coverage> coverage_of(const Head& head, Revision last,
                                       const Position& position) const;

 private:
  absl::StatusOr<bool> has_row_before_compaction(Revision from) const;
  std::string sha256(std::span<const model::RecordRef> records, bool with_values) const;

  const Context& context_;
  ChangeBuffer& buffer_;
  base::Waiter waiter_;
};

}  // namespace keelson::backup
