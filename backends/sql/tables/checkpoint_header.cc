#include "backends/sql/tables/checkpoint_header.h"

#include "api/base/status.h"

namespace keelson::sql {

namespace {

// The phase is stored in the top bits of the index and the revision. Releases that know no phases
// then neither load the tables, which seem to be incomplete, nor write to them.
constexpr int kPhaseShift = 61;
constexpr int64_t kNumberMask = (int64_t{1} << kPhaseShift) - 1;

}  // namespace

absl::StatusOr<CheckpointHeader> read_header(Session& session) {
  constexpr std::string_view kStatement =
      "SELECT applied_seq, applied_index, next_index, hash, revision, finished_compact "
      "FROM {s}checkpoint WHERE {writable}";
  CheckpointHeader header;
  KEELSON_RETURN_IF_ERROR(session.query_primary(kStatement, {}, [&](const Row& row) {
    header.at = {row.integer(0), static_cast<uint64_t>(row.integer(2)), std::string(row.bytes(3))};
    header.phase = static_cast<CheckpointPhase>(row.integer(1) >> kPhaseShift);
    header.applied_index = static_cast<uint64_t>(row.integer(1) & kNumberMask);
    header.revision = row.integer(4) ^ (row.integer(1) & ~kNumberMask);
    header.finished_compact = row.integer(5);
  }));
  return header;
}

absl::Status write_header(Session& session, int64_t old_seq, const CheckpointHeader& header) {
  const int64_t phase = static_cast<int64_t>(header.phase) << kPhaseShift;
  KEELSON_ASSIGN_OR_RETURN(
      const int64_t rows,
      session.update(
          "UPDATE {s}checkpoint SET applied_seq = $2, applied_index = $3, next_index = $4, "
          "hash = $5, revision = $6, finished_compact = $7 WHERE applied_seq = $1",
          {old_seq, header.at.seq, static_cast<int64_t>(header.applied_index) | phase,
           static_cast<int64_t>(header.at.next_index), Bytes{header.at.hash},
           header.revision ^ phase, header.finished_compact}));
  return rows == 1 ? absl::OkStatus() : error(kConflict, "another process moved the checkpoint");
}

}  // namespace keelson::sql
