// Reads the rows of a snapshot or of a backup's segment as changes. Blocks; one thread.
#pragma once

#include <span>

#include "backends/transfer/backup/reader/file_keys.h"
#include "backends/transfer/history/change_source.h"

namespace keelson::history {

struct FileChanges {
  backends::CheckpointReader& rows;
  backup::RowDecrypter decrypter;
  std::span<const backup::Stamp> stamps = {};  // empty: the changes have no times
};

// Visits those after `span.first` and up to `span.last`. Returns false if the visitor has ended the
// reading. DataLoss if the file is damaged.
absl::StatusOr<bool> visit_changes(FileChanges file, const Span& span, const KeyFilter& filter,
                                   ChangeVisitor visit);

}  // namespace keelson::history
