#include "cli/migrate/kine/kine_origin.h"

#include <map>
#include <utility>

#include "api/base/digest.h"
#include "api/base/status.h"

namespace keelson::migrate {

using live::Next;

namespace {

constexpr base::Duration kBetweenLooks = std::chrono::milliseconds(50);
// kine fills a hole within a second or two; one that stays longer is of a kine that was stopped.
constexpr base::Duration kHolesLast = std::chrono::seconds(10);

std::string described(std::string_view key, Revision at) {
  return "does not match the source: key " + std::string(key) + " differs at revision " +
         std::to_string(at) + "; copy the source to it again";
}

}  // namespace

absl::Status KineOrigin::disconnect(const absl::Status& cause) {
  table_.reset();
  return base::with_context(shown(from_), cause);
}

absl::Status KineOrigin::connect() {
  if (table_ != nullptr) return absl::OkStatus();
  auto table = open_kine(from_, KineUse::kShared, parts_);
  // Every failure to connect is retried.
  if (!table.ok()) return absl::UnavailableError(table.status().message());
  table_ = *std::move(table);
  return absl::OkStatus();
}

absl::Status KineOrigin::revision(Revision& out) {
  KEELSON_RETURN_IF_ERROR(connect());
  const absl::StatusOr<int64_t> id = table_->last_id();
  if (!id.ok()) return disconnect(id.status());
  out = *id;
  return absl::OkStatus();
}

absl::Status KineOrigin::compacted(Revision& out) {
  KEELSON_RETURN_IF_ERROR(connect());
  const absl::StatusOr<int64_t> id = table_->compact_revision();
  if (!id.ok()) return disconnect(id.status());
  out = *id;
  return absl::OkStatus();
}

// --- following ---

void KineOrigin::follow(Revision first) {
  portion_.clear();
  last_ = first - 1;
  hole_ = hole_end_ = 0;
}

live::Transaction KineOrigin::made_of(KineRow row) {
  live::Transaction out;
  out.revision = row.id;
  live::Change& change = out.changes.emplace_back();
  if (to_key(row)) {
    change.key = std::move(row.name);
    change.removed = row.deleted;
    if (!change.removed) {
      change.value = std::move(row.value);
      change.lease = row.lease;
    }
  } else {
    change.key = kFillerKey;
    ++filled_;
  }
  return out;
}

absl::Status KineOrigin::read_portion() {
  KEELSON_RETURN_IF_ERROR(connect());
  int64_t behind_hole = 0;
  const absl::Status status = table_->read_batch(last_, /*values=*/true, [&](const KineRow& row) {
    if (behind_hole == 0 && row.id == last_ + 1) {
      last_ = row.id;
      portion_.push_back(made_of(row));
    } else if (behind_hole == 0) {
      behind_hole = row.id;
    }
  });
  if (!status.ok()) return disconnect(status);
  hole_ = behind_hole == 0 ? 0 : last_ + 1;
  // All missing IDs were allocated before the row that follows them, so they share one timeout.
  if (behind_hole != hole_end_) hole_since_ = parts_.clock.now();
  hole_end_ = behind_hole;
  return absl::OkStatus();
}

Next KineOrigin::next(base::Duration at_most, live::Transaction& out) {
  const base::MonotonicTime end = parts_.clock.now() + at_most;
  while (portion_.empty()) {
    absl::Status status = read_portion();
    Revision gone = 0;
    if (status.ok() && hole_ != 0) status = compacted(gone);
    if (!status.ok()) {
      reason_ = base::error_text(status);
      return Next::kBroken;
    }
    if (!portion_.empty()) break;
    if (hole_ != 0 && hole_ <= gone) return Next::kCompacted;
    const base::MonotonicTime now = parts_.clock.now();
    if (hole_ != 0 && now - hole_since_ > kHolesLast) {
      KineRow gap;
      gap.id = last_ = hole_;
      gap.name = "gap-" + std::to_string(hole_);
      gap.deleted = true;
      portion_.push_back(made_of(std::move(gap)));
      break;
    }
    if (now >= end) return Next::kNothing;
    wait_(kBetweenLooks);
  }
  out = std::move(portion_.front());
  portion_.pop_front();
  return Next::kTransaction;
}

// --- leases ---

absl::Status KineOrigin::leases(std::optional<std::vector<LeaseId>>& out, Revision& at) {
  out.reset();
  return revision(at);
}

absl::Status KineOrigin::lease_ttl(LeaseId id, int64_t& out) {
  out = id;
  return absl::OkStatus();
}

// --- comparing ---

absl::Status KineOrigin::read_live(Revision at, std::map<std::string, Live>& out) {
  KEELSON_RETURN_IF_ERROR(connect());
  absl::Status status = table_->begin_snapshot();
  int64_t last = -1;
  for (bool more = status.ok(); more && status.ok();) {
    more = false;
    status = table_->read_batch(last, /*values=*/true, [&](const KineRow& from) {
      last = from.id;
      more = from.id <= at;
      KineRow row = from;
      if (row.id > at || !to_key(row)) return;
      if (row.deleted) {
        out.erase(row.name);
        return;
      }
      out[row.name] = {row.first() ? row.id : row.create_revision, row.id, row.lease,
                       base::crc32c(0, row.value)};
    });
  }
  if (!status.ok()) return disconnect(status);
  table_->rollback();
  return absl::OkStatus();
}

bool KineOrigin::Live::is(const model::KeyValue& kv) const {
  return create == kv.create && mod == kv.mod && lease == kv.lease &&
         value == base::crc32c(0, kv.value);
}

absl::Status KineOrigin::compare(live::EtcdClient& to, Revision at, live::Comparison& out) {
  Revision now = 0, gone = 0;
  std::map<std::string, Live> left;
  absl::Status status = revision(now);
  if (status.ok()) status = read_live(at, left);
  if (status.ok()) status = compacted(gone);
  if (!status.ok()) return status;
  if (now < at || gone > at) {
    out.difference = "is at revision " + std::to_string(at) + ", but the source is at " +
                     std::to_string(now) + " and compacted at " + std::to_string(gone) +
                     "; copy the source to it again";
    return absl::OkStatus();
  }
  status = to.each_key(at, [&](const model::KeyValue& kv) {
    if (kv.key == kFillerKey) return true;
    auto found = left.find(std::string(kv.key));
    if (found == left.end() || !found->second.is(kv)) {
      out.difference = described(kv.key, at);
      return false;
    }
    left.erase(found);
    return true;
  });
  if (!status.ok() || !out.difference.empty()) return status;
  if (!left.empty()) out.difference = described(left.begin()->first, at);
  if (!out.difference.empty()) return status;
  status = carry_compaction(to, at);
  return status.ok() ? to.hash(at, out.hash) : status;
}

absl::Status KineOrigin::carry_compaction(live::EtcdClient& to, Revision replayed) {
  Revision gone = 0;
  absl::Status status = compacted(gone);
  if (!status.ok() || gone == 0) return status;
  return to.compact(std::min(gone, replayed));
}

}  // namespace keelson::migrate
