// The whole state as rows: exactly the buckets and rows of etcd's database file, whichever backend
// stores them (a bbolt file, SQL tables).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "api/base/ids.h"
#include "api/model/key_row.h"
#include "api/model/record.h"

namespace keelson::backends {

// etcd's top-level buckets in the byte order of their names.
enum class Bucket : uint8_t {
  kAlarm,
  kAuth,
  kAuthRoles,
  kAuthUsers,
  kCluster,
  kKey,
  kLease,
  kMembers,
  kMembersRemoved,
  kMeta,
};
inline constexpr int kBucketCount = 10;
constexpr std::string_view bucket_name(Bucket bucket) {
  constexpr std::string_view kNames[kBucketCount] = {
      "alarm", "auth",  "authRoles", "authUsers",       "cluster",
      "key",   "lease", "members",   "members_removed", "meta"};
  return kNames[static_cast<int>(bucket)];
}

// Called with one row; the views are valid during the call. False ends the walk.
using RowVisitor = std::function<bool(std::string_view key, std::string_view value)>;

// Called with one row of bucket `key`. False ends the walk.
using RecordVisitor = std::function<bool(model::RecordRef record)>;

// The rows of bucket `key`, and the bytes of their keys and values.
struct RowTotals {
  int64_t rows = 0, bytes = 0;
};

// A consistent state, pinned: while it lives, no row of it is removed (compaction's removal waits).
// One thread at a time. Holds no lock; writers go on.
class CheckpointSource {
 public:
  virtual ~CheckpointSource() = default;
  virtual Index index() const = 0;  // the last entry whose effect is in (meta/consistent_index)
  virtual Term term() const = 0;
  virtual Revision revision() const = 0;
  // All rows of the bucket, ascending bytewise by key.
  virtual void rows(Bucket bucket, const RowVisitor& visit) const = 0;
  // Rows of bucket `key` whose main revision is above `after`, ascending; costs nothing for the
  // rows before. What a state since `after` has added; what compaction took away is not told.
  virtual void key_rows_after(Revision after, const RowVisitor& visit) const = 0;
  // The compaction of that state, finished or not; -1 if there was none. Superseded rows at or
  // below it may be there still.
  virtual Revision compacted() const = 0;
  // The highest compaction that has begun to remove rows by now; -1 if none has.
  virtual Revision removed_through() const { return compacted(); }
  // As rows() of bucket `key`, but without reading the disk: a KeyValue may have other bytes in
  // place of its value.
  virtual void key_row_sizes(const RowVisitor& visit) const { rows(Bucket::kKey, visit); }
  // The rows of bucket `key` that the state has now, from revision `from` on, ascending. False ends
  // the walk. Only a state that compacts needs this.
  virtual void key_row_ids(Revision /*from*/, const std::function<bool(model::RowId)>&) const {}
  // Approximate; zero if unknown.
  virtual RowTotals key_totals() const { return {}; }
  // The first error that ended a walk of bucket `key` early: an evicted value could not be read.
  virtual absl::Status failure() const { return absl::OkStatus(); }
};

// The other direction: rows read from where they were saved. Rows come checked for order and
// framing, their content is the reader's business.
class CheckpointReader {
 public:
  virtual ~CheckpointReader() = default;
  virtual Index index() const = 0;
  virtual Term term() const = 0;
  virtual void rows(Bucket bucket, const RowVisitor& visit) = 0;
  // Replaces rows() of bucket `key` for an engine with a ValueStore, which has room for about
  // `memory_bytes` of values. Records may come evicted. False if the reader does not offer this.
  virtual bool key_records(int64_t /*memory_bytes*/, const RecordVisitor&) { return false; }
  // The first error that ended a call of rows() early. If it is not OK, the rows that were visited
  // are not the whole state.
  virtual absl::Status failure() const { return absl::OkStatus(); }
  // The same after a check of what has not been read. Damage explains any error of a reader.
  virtual absl::Status verify() { return failure(); }
};

// The value of one row of a small bucket. `checkpoint` is a CheckpointSource or a CheckpointReader.
template <class Checkpoint>
std::optional<std::string> find_row(Checkpoint& checkpoint, Bucket bucket, std::string_view key) {
  std::optional<std::string> out;
  checkpoint.rows(bucket, [&](std::string_view each, std::string_view value) {
    if (each == key) out = value;
    return true;
  });
  return out;
}

}  // namespace keelson::backends
