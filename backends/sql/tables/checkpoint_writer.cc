#include "backends/sql/tables/checkpoint_writer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/base/status.h"
#include "backends/sql/crypt/keyring_fence.h"
#include "backends/sql/tables/journal.h"
#include "backends/sql/tables/kv_table.h"
#include "backends/sql/tables/log_table.h"

namespace keelson::sql {

using backends::Bucket;
using backends::CheckpointSource;

namespace {

// -1 if the state's bucket `meta` lacks that row.
Revision meta_revision(const CheckpointSource& source, std::string_view name) {
  Revision revision = -1;
  source.rows(Bucket::kMeta, [&](std::string_view key, std::string_view value) {
    if (key == name) revision = revision_of(value).main;
    return true;
  });
  return revision;
}

absl::StatusOr<bool> has_history(Session& session, const CheckpointHeader& stored,
                                 const Position& position) {
  if (position.seq == stored.at.seq) return position.hash == stored.at.hash;
  KEELSON_ASSIGN_OR_RETURN(const std::optional<std::string> hash, read_hash(session, position.seq));
  return hash == position.hash;
}

absl::StatusOr<CheckpointHeader> header_of(Session& session, const CheckpointSource& source,
                                           const CheckpointHeader& stored) {
  KEELSON_ASSIGN_OR_RETURN(const std::optional<Position> end,
                           position_at_index(session, source.index().value()));
  return CheckpointHeader{.at = end && end->seq > stored.at.seq ? *end : stored.at,
                          .applied_index = source.index().value(),
                          .revision = source.revision(),
                          .finished_compact = meta_revision(source, "finishedCompactRev")};
}

// A compaction finishes without a log entry.
bool is_newer(const CheckpointHeader& target, const CheckpointHeader& stored) {
  if (target.applied_index != stored.applied_index)
    return target.applied_index > stored.applied_index;
  return target.finished_compact != stored.finished_compact;
}

// A running compaction may already have removed a key's tombstone, which the tables never get. So
// its rows are compared at every checkpoint until it has finished.
absl::Status plan_removals(Session& session, const CheckpointSource& source,
                           const CheckpointHeader& stored, Journal& journal) {
  const Revision scheduled = meta_revision(source, "scheduledCompactRev");
  const Revision finished = meta_revision(source, "finishedCompactRev");
  if (scheduled <= finished && finished == stored.finished_compact) return absl::OkStatus();
  const Revision compacted = std::max(scheduled, finished);
  std::vector<RowRevision> kept;
  source.key_row_sizes([&](std::string_view key, std::string_view) {
    const RowRevision row = revision_of(key);
    if (row.main <= compacted) kept.push_back(row);
    return row.main <= compacted;
  });
  auto next = kept.begin();
  const auto is_removed = [&](const RowRevision& row) {
    while (next != kept.end() && *next < row) ++next;
    return next == kept.end() || *next != row;
  };
  return scan_key_rows(session, -1, compacted, is_removed,
                       [&](const RowRevision& row, int64_t bytes) {
                         journal.remove_key_row(row, bytes);
                         return absl::OkStatus();
                       });
}

absl::Status plan_buckets(Session& session, const CheckpointSource& source, Journal& journal) {
  for (int i = 0; i < backends::kBucketCount; ++i) {
    const auto bucket = static_cast<Bucket>(i);
    if (bucket == Bucket::kKey) continue;
    KEELSON_ASSIGN_OR_RETURN(const StoredBucket before, read_bucket(session, bucket));
    RowMap rows;
    source.rows(bucket, [&](std::string_view key, std::string_view value) {
      rows.emplace_hint(rows.end(), key, value);
      return true;
    });
    journal.change_bucket(bucket, before,
                          split_bucket(session.dialect(), std::move(rows), before.rows));
  }
  return absl::OkStatus();
}

absl::Status complete(Session& session, TransactionChain& chain, CheckpointHeader header) {
  header.phase = CheckpointPhase::kComplete;
  KEELSON_RETURN_IF_ERROR(chain.end());
  return write_header(session, header.at.seq, header);
}

}  // namespace

absl::StatusOr<CheckpointResult> CheckpointWriter::save(Session& session,
                                                        const CheckpointInput& input) {
  absl::StatusOr<CheckpointResult> result = lock_and_save(session, input);
  session.rollback();
  return result;
}

absl::StatusOr<CheckpointResult> CheckpointWriter::lock_and_save(Session& session,
                                                                 const CheckpointInput& input) {
  KEELSON_RETURN_IF_ERROR(session.begin(Isolation::kReadCommitted));
  KEELSON_ASSIGN_OR_RETURN(const bool locked, session.lock(false));
  if (!locked) return CheckpointResult::kNotNeeded;
  KEELSON_ASSIGN_OR_RETURN(const CheckpointHeader stored, read_header(session));
  if (stored.phase != CheckpointPhase::kComplete) {
    KEELSON_ASSIGN_OR_RETURN(const bool abandoned, is_abandoned(session));
    if (!abandoned) return CheckpointResult::kRetry;
    KEELSON_RETURN_IF_ERROR(recover(session, input, stored));
    return lock_and_save(session, input);
  }
  if (input.position.seq < stored.at.seq) return CheckpointResult::kNotNeeded;
  KEELSON_ASSIGN_OR_RETURN(const bool same, has_history(session, stored, input.position));
  if (!same) return CheckpointResult::kWrongHistory;
  KEELSON_ASSIGN_OR_RETURN(const CheckpointHeader target, header_of(session, input.source, stored));
  if (!is_newer(target, stored)) return CheckpointResult::kNotNeeded;
  KEELSON_RETURN_IF_ERROR(check_keyring(session, input.keys));
  KEELSON_RETURN_IF_ERROR(write(session, input, stored, target));
  KEELSON_RETURN_IF_ERROR(session.commit());
  return CheckpointResult::kSaved;
}

// Taking over too early wastes the other instance's work, but is safe.
absl::StatusOr<bool> CheckpointWriter::is_abandoned(Session& session) {
  if (options_.sole_writer) return true;
  KEELSON_ASSIGN_OR_RETURN(const std::string token, TransactionChain::read_token(session));
  return std::exchange(last_token_, token) == token ||
         TransactionChain::is_owner(token, options_.instance);
}

// Undoes a staged checkpoint, or finishes one whose header is written. Commits.
absl::Status CheckpointWriter::recover(Session& session, const CheckpointInput& input,
                                       CheckpointHeader header) {
  TransactionChain chain(session, chain_options(input));
  KEELSON_ASSIGN_OR_RETURN(const Journal journal, Journal::read(session));
  if (header.phase == CheckpointPhase::kStaging) {
    KEELSON_RETURN_IF_ERROR(journal.discard(session, chain));
    KEELSON_RETURN_IF_ERROR(delete_key_rows_after(session, chain, header.revision));
  } else {
    KEELSON_RETURN_IF_ERROR(journal.apply(session, chain));
  }
  KEELSON_RETURN_IF_ERROR(complete(session, chain, std::move(header)));
  return session.commit();
}

absl::Status CheckpointWriter::write(Session& session, const CheckpointInput& input,
                                     CheckpointHeader stored, const CheckpointHeader& target) {
  Journal journal;
  KEELSON_RETURN_IF_ERROR(plan_removals(session, input.source, stored, journal));
  KEELSON_RETURN_IF_ERROR(plan_buckets(session, input.source, journal));

  TransactionChain::Options options = chain_options(input);
  options.before_commit = [&] {
    if (stored.phase != CheckpointPhase::kComplete) return absl::OkStatus();
    stored.phase = CheckpointPhase::kStaging;
    return write_header(session, stored.at.seq, stored);
  };
  options.after_begin = [&] {
    return stored.phase == CheckpointPhase::kStaging ? check_keyring(session, input.keys)
                                                     : absl::OkStatus();
  };
  TransactionChain chain(session, std::move(options));
  KEELSON_RETURN_IF_ERROR(
      insert_key_rows(session, chain, input.keys, [&](const backends::RowVisitor& visit) {
        input.source.key_rows_after(stored.revision, visit);
      }));
  if (const absl::Status read = input.source.failure(); !read.ok())
    return error(kRejected, base::error_text(read));

  const bool journaled = !chain.fits(journal.bytes());
  if (journaled) KEELSON_RETURN_IF_ERROR(journal.store(session, chain));
  const int64_t old_seq = stored.at.seq;
  stored = target;
  if (journaled) stored.phase = CheckpointPhase::kApplying;
  KEELSON_RETURN_IF_ERROR(record_applied_batches(session, old_seq, target.at.seq));
  KEELSON_RETURN_IF_ERROR(write_header(session, old_seq, stored));
  KEELSON_RETURN_IF_ERROR(journal.apply(session, chain));
  return journaled || chain.split() ? complete(session, chain, target) : absl::OkStatus();
}

TransactionChain::Options CheckpointWriter::chain_options(const CheckpointInput& input) const {
  return {.owner = options_.instance,
          .max_bytes = input.max_transaction_bytes,
          .between = options_.between_transactions};
}

}  // namespace keelson::sql
