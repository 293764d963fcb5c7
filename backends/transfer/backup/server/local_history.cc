#include "backends/transfer/backup/server/local_history.h"

#include <algorithm>
#include <memory>

#include "api/base/status.h"
#include "api/base/wire.h"
#include "backends/transfer/backup/format/segment.h"
#include "backends/transfer/backup/format/snapshot_download.h"

namespace keelson::backup {

Position LocalHistory::synchronize() {
  constexpr base::Duration kTimeout = std::chrono::seconds(3),
                           kShutdownTimeout = std::chrono::milliseconds(250);
  Position out;
  out.time = wall_time(context_.runtime.clock);
  out.monotonic = context_.runtime.clock.now();
  const auto barrier = [this](auto done) { context_.store.read_barrier(std::move(done)); };
  std::optional<model::Error> error;
  if (!waiter_.stopped()) error = waiter_.get<model::Error>(kTimeout, barrier);
  if (!error && waiter_.stopped())
    error = base::Waiter().get<model::Error>(kShutdownTimeout, barrier);
  out.current = error == model::Error::kNone;
  if (out.current) buffer_.confirm(out.time);
  out.revision = buffer_.last_revision();
  out.index = context_.store.status().applied;
  return out;
}

std::optional<std::vector<model::RecordRef>> LocalHistory::read(Revision from, Revision to,
                                                                size_t max_bytes) const {
  constexpr size_t kRevisionsPerRead = 64;
  constexpr std::string_view kZero("\0", 1);
  std::vector<model::RecordRef> out;
  if (buffer_.read(from, to, max_bytes, out)) return out;
  size_t bytes = 0;
  Revision next = from;
  while (next <= to && bytes <= max_bytes) {
    const model::HistoryChunk chunk = context_.store.history(
        {next, to, {kZero, kZero}, false, kRevisionsPerRead, kRevisionsPerRead});
    if (chunk.error != model::Error::kNone || chunk.next == next) break;
    for (const model::RevisionEvents& revision : chunk.revisions) {
      if (bytes > max_bytes) break;
      for (const model::Event& event : revision.events) {
        bytes += event.record->footprint();
        out.push_back(event.record);
      }
    }
    next = chunk.next;
  }
  if (next == from) return std::nullopt;
  return out;
}

Revision LocalHistory::first_available() const {
  return std::min(buffer_.first_revision(), context_.store.compacted_revision());
}

std::string LocalHistory::sha256(std::span<const model::RecordRef> records,
                                 bool with_values) const {
  const std::unique_ptr<base::Sha256> sum = context_.runtime.digests.sha256();
  for (const model::RecordRef& record : records) {
    std::string size;
    base::wire::append_varint(size, record->key_value().size());
    sum->update(size);
    sum->update(with_values || record->tombstone() ? record->key_value() : record->head());
  }
  return hex_digest(*sum);
}

RevisionDigest LocalHistory::digest(std::span<const model::RecordRef> records) const {
  const std::shared_ptr<const crypt::Keys> keys = context_.key_manager.keys();
  const bool with_values = std::ranges::all_of(records, [&](const model::RecordRef& record) {
    return keys->seed_for(record->key()) == crypt::SeedId();
  });
  return {sha256(records, with_values), with_values};
}

Match LocalHistory::match(const Head& head, const Position& position) const {
  // A restore restarts the log, so the index tells even if the keys are the same.
  if (position.index < head.index) return position.current ? Match::kDifferent : Match::kUnknown;
  return match_changes(head, position);
}

Match LocalHistory::match_changes(const Head& head, const Position& position) const {
  if (context_.store.published_revision() < head.revision)
    return position.current ? Match::kDifferent : Match::kUnknown;
  if (head.revision == 1) return Match::kSame;  // every history starts with this empty revision
  const auto records = read(head.revision, head.revision, 0);
  if (!records) return Match::kUnknown;
  const bool same = sha256(*records, head.digest.with_values) == head.digest.sha256;
  return same ? Match::kSame : Match::kDifferent;
}

absl::StatusOr<Coverage> LocalHistory::coverage_of(const Head& head, Revision last,
                                                   const Position& position) const {
  if (context_.store.published_revision() < last) return Coverage::kLacks;
  const Match match = match_changes(head, position);
  if (match != Match::kUnknown) return match == Match::kSame ? Coverage::kHas : Coverage::kLacks;
  // A bump hides the revision that the store had. But the log of an SQL store goes on counting.
  const bool lost_entries = !context_.options.has_leader && position.index < head.index;
  if (!lost_entries) return Coverage::kUnknown;
  // The lost entries may only have renewed leases.
  KEELSON_ASSIGN_OR_RETURN(const bool reached, has_row_before_compaction(last));
  return reached ? Coverage::kUnknown : Coverage::kLostBeforeBump;
}

absl::StatusOr<bool> LocalHistory::has_row_before_compaction(Revision from) const {
  bool out = false;
  KEELSON_RETURN_IF_ERROR(context_.state.read_state([&](const auto& source, auto) {
    source.key_rows_after(from - 1, [&](std::string_view row_key, std::string_view) {
      out = revision_of_row(row_key) < source.compacted();
      return false;
    });
    return absl::OkStatus();
  }));
  return out;
}

}  // namespace keelson::backup
