#include "cli/restore/restored_rows.h"

#include <algorithm>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/base/wire.h"
#include "api/model/key_row.h"
#include "api/model/key_value.h"
#include "backends/contract/formats/auth_rows.h"
#include "backends/contract/formats/restored_from.h"
#include "cli/migrate/bump.h"

namespace keelson::backup {

namespace {

using backends::Bucket;

template <class Rows>
void collect(backends::CheckpointReader& reader, Bucket bucket, Rows& out) {
  reader.rows(bucket, [&](std::string_view key, std::string_view value) {
    out.insert_or_assign(std::string(key), std::string(value));
    return true;
  });
}

}  // namespace

RestoredRows::RowId RestoredRows::id_of(std::string_view row_key) {
  return {revision_of_row(row_key), base::load_be64(row_key.data() + 9)};
}

bool RestoredRows::in_range(Revision revision) const {
  return revision > options_.base && revision <= options_.revision;
}

absl::Status RestoredRows::scan(std::vector<SegmentName> segments) {
  LastChanges changes;
  Rows archived_leases;
  KEELSON_RETURN_IF_ERROR(read_(segments, [&](backends::CheckpointReader& segment) {
    bool valid = true;
    segment.rows(Bucket::kKey, [&](std::string_view row_key, std::string_view row) {
      return valid = !in_range(revision_of_row(row_key)) || note_change(row_key, row, changes);
    });
    collect(segment, Bucket::kLease, archived_leases);
    return valid ? segment.failure() : absl::DataLossError("a row cannot be parsed");
  }));
  collect(base_, Bucket::kLease, leases_);
  for (const auto& [key, last] : changes) {
    last_rows_.push_back(last.row);
    if (last.lease != 0) add_lease(last.lease, archived_leases);
  }
  std::ranges::sort(last_rows_);
  std::erase_if(segments, [&](const SegmentName& name) {
    const auto next = std::ranges::lower_bound(last_rows_, RowId(name.first, 0));
    return options_.compact && (next == last_rows_.end() || next->first > name.last);
  });
  segments_ = std::move(segments);
  return absl::OkStatus();
}

bool RestoredRows::note_change(std::string_view row_key, std::string_view row,
                               LastChanges& out) const {
  model::KeyValue kv;
  if (!model::decode(row, kv)) return false;
  const bool deleted = is_tombstone_row(row_key);
  const auto [last, first_change] = out.try_emplace(std::string(kv.key));
  if (first_change) last->second.created = !deleted && kv.version == 1;
  last->second.row = id_of(row_key);
  last->second.lease = kv.lease;
  // A deletion in the last revision stays, because the last row tells a store's revision.
  if (deleted && last->second.created && revision_of_row(row_key) < options_.revision)
    out.erase(last);
  return true;
}

void RestoredRows::add_lease(LeaseId lease, const Rows& archived) {
  const std::string id = base::be64(static_cast<uint64_t>(lease));
  std::string& row = leases_[id];
  if (const auto found = archived.find(id); found != archived.end()) row = found->second;
  if (!row.empty()) return;
  base::wire::append_int(row, 1, lease);
  base::wire::append_int(row, 2, kUnknownLeaseTtlSeconds);
}

void RestoredRows::set_auth(Segment& segment) {
  ignored_force_disable_ = segment.header().ignored_force_disable;
  auth_.clear();
  for (Bucket bucket : kAuthBuckets) collect(segment, bucket, auth_[bucket]);
}

void RestoredRows::key_rows(const backends::RowVisitor& visit) {
  bool more = true;
  base_.rows(Bucket::kKey, [&](std::string_view key, std::string_view value) {
    return more = visit(key, value);
  });
  if (!more || !base_.failure().ok()) return;
  const absl::Status status = read_(segments_, [&](backends::CheckpointReader& segment) {
    segment.rows(Bucket::kKey, [&](std::string_view key, std::string_view value) {
      const bool restored = options_.compact ? std::ranges::binary_search(last_rows_, id_of(key))
                                             : in_range(revision_of_row(key));
      return more = !restored || visit(key, value);
    });
    return more ? segment.failure() : absl::CancelledError();
  });
  if (more) failure_ = status;
  if (status.ok() && options_.bumped > options_.revision)
    visit(model::revision_key(options_.bumped), "");
}

void RestoredRows::rows(Bucket bucket, const backends::RowVisitor& visit) {
  if (bucket == Bucket::kKey) return key_rows(visit);
  if (bucket == Bucket::kAlarm) return;  // they were about the old members
  Rows all;
  if (bucket == Bucket::kLease || auth_.contains(bucket)) {
    all = bucket == Bucket::kLease ? leases_ : auth_[bucket];
  } else {
    collect(base_, bucket, all);
  }
  if (bucket == Bucket::kMeta && options_.compact)
    all["scheduledCompactRev"] = model::revision_key(options_.bumped);
  if (bucket == Bucket::kMeta && !ignored_force_disable_.empty())
    all[std::string(backends::kIgnoredForceDisableKey)] = ignored_force_disable_;
  if (bucket == Bucket::kCluster) all[std::string(backends::kRestoredFromKey)] = options_.timeline;
  for (const auto& [key, value] : all) {
    if (!visit(key, value)) return;
  }
}

}  // namespace keelson::backup
