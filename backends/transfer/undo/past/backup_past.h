// One timeline of a continuous backup as the past. Each full backup begins a span.
#pragma once

#include <memory>
#include <string>

#include "backends/transfer/undo/past/past.h"

namespace keelson::undo {

struct BackupPastOptions {
  std::string timeline = {};  // "": see backup::choose_timeline()
  // Which timeline list_spans() is about, if there are several.
  backup::Target timeline_of = {};
  // False: no full backup is downloaded, which needs its size in $TMPDIR.
  bool with_base = true;
  absl::Time since = absl::InfinitePast();  // without a base, earlier changes need not be read
};

// `reader` must outlive the result.
std::unique_ptr<Past> make_backup_past(backup::BackupReader& reader, BackupPastOptions options);

}  // namespace keelson::undo
