// Turns a row of the database file's bucket `key` into a record. Pure and thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/base/bytes.h"
#include "api/model/record.h"

namespace keelson::model {

// A row's place in the order of all rows.
struct RowId {
  Revision main = 0;
  uint32_t sub = 0;

  static RowId of(const Record& record) { return {record.mod(), record.sub()}; }
  friend auto operator<=>(const RowId&, const RowId&) = default;
};

// A row's key, without the 't' of a tombstone.
inline std::string revision_key(Revision main, uint64_t sub = 0) {
  return base::be64(static_cast<uint64_t>(main)) + '_' + base::be64(sub);
}

// Reads a row's key: main revision, '_', sub revision, and 't' for a tombstone. None if malformed.
std::optional<RowId> parse_row_id(std::string_view row_key);

// The record has its sub revision set, and is evicted if the value has at least `evict_from` bytes.
// DataLoss if the row is malformed or not in etcd's canonical encoding. REQUIRES: evict_from > 0.
absl::StatusOr<RecordRef> parse_key_row(std::string_view row_key, std::string_view row,
                                        size_t evict_from = SIZE_MAX);

}  // namespace keelson::model
