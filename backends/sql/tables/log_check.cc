#include "backends/sql/tables/log_check.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"

namespace keelson::sql {

namespace {

// One statement, so that a restore cannot come between the batch and the hash before it.
constexpr std::string_view kBatchAndPreviousHash =
    "SELECT l.instance, l.counter, l.first_index, l.hash, l.commands, coalesce(p.hash, c.hash) "
    "FROM {s}log l LEFT JOIN {s}log p ON p.seq = l.seq - 1 "
    "LEFT JOIN {s}checkpoint c ON c.applied_seq = l.seq - 1 WHERE l.seq = $1";

// Whether the batch `seq` follows the hash `before`, by default the database's. None if it is
// missing, or that hash is.
absl::StatusOr<std::optional<bool>> follows(Session& session, base::Digests& digests, int64_t seq,
                                            const std::string* before) {
  std::optional<bool> matches;
  KEELSON_RETURN_IF_ERROR(session.execute(kBatchAndPreviousHash, {seq}, [&](const Row& row) {
    if (before == nullptr && row.null(5)) return;
    matches = row.bytes(3) == chain_hash(digests, before != nullptr ? *before : row.bytes(5),
                                         {row.integer(0), row.integer(1)},
                                         static_cast<uint64_t>(row.integer(2)), row.bytes(4));
  }));
  return matches;
}

}  // namespace

absl::StatusOr<History> compare_history(Session& session, base::Digests& digests,
                                        const Position& position, const Head& head) {
  if (!head.same_history) return History::kOther;
  if (head.hash_compared) return History::kSame;
  KEELSON_ASSIGN_OR_RETURN(const std::optional<bool> next,
                           follows(session, digests, position.seq + 1, &position.hash));
  if (next.value_or(false)) return History::kSame;
  // Unless the batch is proven to be intact, the mismatch may be its own.
  KEELSON_ASSIGN_OR_RETURN(const std::optional<bool> intact,
                           follows(session, digests, position.seq + 1, nullptr));
  return intact.value_or(false) ? History::kOther : History::kUnknown;
}

absl::StatusOr<bool> check_batch(Session& session, base::Digests& digests, int64_t seq) {
  KEELSON_ASSIGN_OR_RETURN(const std::optional<bool> intact,
                           follows(session, digests, seq, nullptr));
  if (intact.value_or(true)) return intact.has_value();
  return absl::DataLossError(
      absl::StrCat("log batch ", seq,
                   " is corrupt: it does not match its checksum; use a replica that has it intact, "
                   "or restore the store from a backup"));
}

absl::Status check_head(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(
      const int64_t mismatch,
      session.query_integer("SELECT 1 FROM {s}log_head h, {s}checkpoint c WHERE h.seq < "
                            "c.applied_seq OR h.seq < (SELECT max(seq) FROM {s}log) OR "
                            "h.hash <> (SELECT l.hash FROM {s}log l WHERE l.seq = h.seq)"));
  if (mismatch == 0) return absl::OkStatus();
  return error(kRejected,
               "the table log_head does not match the other tables; unless a dump is being "
               "restored, the database is corrupt: check its log, and use a replica or restore "
               "the store from a backup");
}

}  // namespace keelson::sql
