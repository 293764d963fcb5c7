// The file in which an instance keeps its Memory and its position in the log, so that it notices a
// restored or stale database after a restart. It is optional: without it, an instance starts as
// one that remembers nothing. The format is in docs/formats/sql_tables.md. Thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/file.h"
#include "backends/sql/choice/rule.h"

namespace keelson::sql {

inline constexpr std::string_view kPositionFile = "sql_position.json";  // in the data directory

struct SavedPosition {
  Memory memory;
  Position position;
  int64_t bumped = 0;  // ServerRecord::bumped, as of `position`
  // Empty or 0 if a release before 0.7.0 wrote the file.
  std::string backend = "";                   // SqlOptions::backend
  std::vector<std::string> client_urls = {};  // likewise
  int64_t saved_at = 0;                       // in milliseconds on the instance's clock
};

std::string encode_position(const SavedPosition& saved);
// DataLoss if `text` is malformed.
absl::StatusOr<SavedPosition> decode_position(std::string_view text);

std::string position_path(const std::string& data_dir);
// An empty position if the directory has no such file. Blocks.
absl::StatusOr<SavedPosition> read_position(base::FileSystem& files, const std::string& data_dir);

}  // namespace keelson::sql
