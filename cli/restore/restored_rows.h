// The rows of a restore point: those of a full backup, followed by the archived changes. The
// changes are read twice, so that none of their values is kept in memory. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "backends/contract/checkpoint.h"
#include "backends/transfer/backup/format/segment.h"

namespace keelson::backup {

struct ReplayOptions {
  std::string timeline;
  Revision base = 0;      // of the full backup
  Revision revision = 0;  // to restore
  Revision bumped = 0;    // of the restored store; at least `revision`
  // Keep only the last version of each key, so that memory follows the size of the store and not
  // the number of changes.
  bool compact = true;
};

class RestoredRows final : public backends::CheckpointReader {
 public:
  // For a lease that was revoked before the server could archive its TTL.
  static constexpr int64_t kUnknownLeaseTtlSeconds = 60;

  using SegmentVisitor = absl::FunctionRef<absl::Status(backends::CheckpointReader&)>;
  // Calls the visitor with each of these segments, decrypted and in order, until it fails.
  using ReadSegments = std::function<absl::Status(const std::vector<SegmentName>&, SegmentVisitor)>;

  // `base` gives decrypted rows, and must outlive this object.
  RestoredRows(backends::CheckpointReader& base, ReplayOptions options, ReadSegments read)
      : base_(base), options_(std::move(options)), read_(std::move(read)) {}

  // Finds the changes that belong to the restore point. Revisions outside (base, revision] are
  // skipped. Call it once, before rows().
  absl::Status scan(std::vector<SegmentName> segments);
  void set_auth(Segment& segment);

  Index index() const override { return base_.index(); }
  Term term() const override { return base_.term(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override;
  absl::Status failure() const override { return failure_.ok() ? base_.failure() : failure_; }

 private:
  using Rows = std::map<std::string, std::string>;
  using RowId = std::pair<Revision, uint64_t>;  // the main revision and the sub-revision
  struct LastChange {
    RowId row;
    LeaseId lease = 0;
    bool created = false;  // after the full backup, which therefore needs no deletion of it
  };
  using LastChanges = absl::flat_hash_map<std::string, LastChange>;

  static RowId id_of(std::string_view row_key);
  bool in_range(Revision revision) const;
  bool note_change(std::string_view row_key, std::string_view row, LastChanges& out) const;
  void add_lease(LeaseId lease, const Rows& archived);
  void key_rows(const backends::RowVisitor& visit);

  backends::CheckpointReader& base_;
  const ReplayOptions options_;
  const ReadSegments read_;
  std::vector<SegmentName> segments_;  // those with a row that is restored
  std::vector<RowId> last_rows_;       // of each changed key, ascending
  Rows leases_;
  std::map<backends::Bucket, Rows> auth_;  // empty: as in the full backup
  std::string ignored_force_disable_;      // likewise
  absl::Status failure_;
};

}  // namespace keelson::backup
