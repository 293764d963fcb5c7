// HashKV, Hash and the hashes of compactions: CRC-32C over rows exactly as etcd walks them.

#include "absl/container/flat_hash_map.h"
#include "api/base/digest.h"
#include "backends/contract/formats/auth_rows.h"
#include "backends/state/engine/rows.h"

namespace keelson::engine {

using model::Record;

namespace {
constexpr size_t kHashedRowsPerPin = 512;
}  // namespace

void append_row_key(const Record& record, std::string& out) {
  char key[18];
  base::store_be64(key, static_cast<uint64_t>(record.mod()));
  key[8] = '_';
  base::store_be64(key + 9, record.sub());
  key[17] = 't';
  out.append(key, record.tombstone() ? 18 : 17);
}

namespace {
// Whether a key was removed and put again within `revision`, before `record`. etcd looks no further
// than the first such removal when it collects what a compaction at `revision` would keep.
bool revived(const Record& record, Revision revision) {
  const Record* at = &record;
  while (at->mod() == revision && (at = at->previous()) != nullptr)
    if (at->tombstone() && at->mod() == revision) return true;
  return false;
}

std::pair<Revision, uint32_t> row_of(const Record& record) {
  return {record.mod(), record.sub()};
}

// An evicted value counts by its checksum, so hashes read no disk.
uint32_t add_row_to_hash(uint32_t crc, const Record& record) {
  if (!record.evicted()) return base::crc32c(crc, record.row());
  crc = base::crc32c(crc, record.before_value());
  crc = base::crc32c_concat(crc, record.value_crc(), record.value_size());
  return base::crc32c(crc, record.lease_field());
}

uint32_t add_rows_to_hash(uint32_t crc, RowWalk walk, auto counts) {
  std::string key;
  while (walk.next(kHashedRowsPerPin, [&](const Record& record) {
    if (!counts(record)) return;
    key.clear();
    append_row_key(record, key);
    crc = add_row_to_hash(base::crc32c(crc, key), record);
  })) {
  }
  return crc;
}

// Rows above `revision` do not count. Of those at or below `compact` only what a compaction at
// `revision` would keep: each key's newest version at or below `revision`. `compaction`: the hash
// of a compaction itself, which also keeps a tombstone at exactly `revision`; asked by a client,
// such a key is left out. If nothing at all is to be kept, etcd feeds every row that the compaction
// at `compact` has left. The result never depends on how far that removal is. REQUIRES: a RowPin.
StoredHash hash_rows(const StateMachine& machine, Revision revision, Revision compact,
                     bool compaction) {
  // First walk: when each row at or below `compact` got a successor, and whether any key lives.
  absl::flat_hash_map<std::pair<Revision, uint32_t>, Revision> superseded_at;
  int64_t kept = 0;
  RowWalk first(machine, 0, revision);
  auto keeps = [&](const Record& record) {
    return !record.tombstone() || (compaction && record.mod() == revision) ? 1 : 0;
  };
  while (first.next(kHashedRowsPerPin, [&](const Record& record) {
    const Record* previous = record.previous();
    if (!revived(record, revision)) {
      kept += keeps(record);
      if (previous != nullptr) kept -= keeps(*previous);
    }
    if (previous == nullptr) return;
    if (previous->mod() <= compact) superseded_at[row_of(*previous)] = record.mod();
  })) {
  }
  const auto counts = [&](const Record& record) {
    if (record.mod() > compact) return true;
    if (record.tombstone()) return false;
    const auto superseded = superseded_at.find(row_of(record));
    return superseded == superseded_at.end() || (kept <= 0 && superseded->second > compact);
  };
  return {revision, compact,
          add_rows_to_hash(base::crc32c(0, "key"), RowWalk(machine, 0, revision), counts)};
}
}  // namespace

model::HashReply StateMachine::hash_kv(Revision revision) const {
  RowPin rows(*this);
  model::HashReply reply;
  Revision compact = -1;
  {
    Epochs::Pin pinned = pin();
    const View& now = view();
    reply.revision = now.state.revision;
    reply.term = now.term;
    compact = now.state.compact;
  }
  bool compaction = false;
  // Stored hashes come first, as in etcd: they answer below the compacted revision too, and that of
  // a compaction at 0 answers for "current" as long as it is kept. One at the current revision does
  // not: the current one is hashed as the rows are now.
  bool current = revision == 0;
  std::optional<StoredHash> stored = compactions_.hash_at(revision);
  if (!stored && current) revision = reply.revision;
  if (!stored && revision > 0 && revision < compact) {
    reply.error = model::Error::kCompacted;
    return reply;
  }
  if (!stored && revision > reply.revision) {
    reply.error = model::Error::kFutureRev;
    return reply;
  }
  if (!stored && !current) {
    // A compaction at this very revision that is not hashed yet: answer what it will store.
    const std::optional<Compaction> pending = compactions_.to_hash(revision);
    compaction = pending.has_value();
    if (compaction) compact = pending->previous;
  }
  if (!stored) stored = hash_rows(*this, revision, compact, compaction);
  reply.hash = stored->hash;
  reply.compact_revision = stored->compact_revision;
  reply.hash_revision = revision;
  return reply;
}

void StateMachine::compute_compaction_hash() {
  RowPin rows(*this);
  const std::optional<Compaction> work = compactions_.to_hash();
  if (work) compactions_.hashed(hash_rows(*this, work->revision, work->previous, true));
}

model::HashReply StateMachine::hash() const {
  std::unique_ptr<backends::CheckpointSource> source = checkpoint();
  model::HashReply reply;
  reply.revision = source->revision();
  reply.term = source->term();
  uint32_t crc = 0;
  for (int b = 0; b < backends::kBucketCount; ++b) {
    auto bucket = static_cast<backends::Bucket>(b);
    crc = base::crc32c(crc, backends::bucket_name(bucket));
    if (bucket == backends::Bucket::kKey) {
      crc = add_rows_to_hash(crc, RowWalk(*this, 0, reply.revision), [](auto&) { return true; });
      continue;
    }
    source->rows(bucket, [&](std::string_view key, std::string_view value) {
      bool local =
          bucket == backends::Bucket::kMeta &&
          (key == "term" || key == "consistent_index" || key == "storageVersion" ||
           key == backends::kUncheckedWritesKey || key == backends::kIgnoredForceDisableKey);
      // The origin of an alarm, which a member that runs etcd does not have.
      if (bucket == backends::Bucket::kAlarm) value = {};
      if (!local) crc = base::crc32c(base::crc32c(crc, key), value);
      return true;
    });
  }
  reply.hash = crc;
  return reply;
}

}  // namespace keelson::engine
