// The published state as the rows of etcd's database file.
#include <algorithm>
#include <optional>

#include "absl/functional/function_ref.h"
#include "api/base/check.h"
#include "api/base/version.h"
#include "api/base/wire.h"
#include "api/model/key_row.h"
#include "backends/contract/formats/auth_rows.h"
#include "backends/contract/key_versions.h"
#include "backends/state/engine/extensions.h"
#include "backends/state/engine/rows.h"
#include "backends/state/engine/tree_read.h"

namespace keelson::engine {

using backends::Bucket;
using backends::RowVisitor;

namespace {
constexpr size_t kRowsPerPin = 256;

class Source final : public backends::CheckpointSource, public backends::KeyVersions {
 public:
  Source(const StateMachine& machine, bool pin_rows) : machine_(machine) {
    if (pin_rows) rows_.emplace(machine);
    Epochs::Pin pinned = machine.pin();
    machine.leases().hold([&] {
      const View& now = machine.view();
      index_ = now.index;
      term_ = now.term;
      revision_ = now.state.revision;
      scheduled_compact_ = now.scheduled_compact;
      finished_compact_ = now.finished_compact;
      tables_ = now.tables;
      totals_ = {now.rows, machine.row_bytes()};
      return index_;
    });
  }
  ~Source() override { machine_.leases().release(index_); }

  Index index() const override { return index_; }
  Term term() const override { return term_; }
  Revision revision() const override { return revision_; }
  Revision compacted() const override { return scheduled_compact_; }
  Revision removed_through() const override { return machine_.removed_through(); }
  backends::RowTotals key_totals() const override { return totals_; }
  absl::Status failure() const override { return failure_; }

  void rows(Bucket bucket, const RowVisitor& visit) const override {
    switch (bucket) {
      case Bucket::kKey:
        return key_rows_after(-1, visit);
      case Bucket::kLease:
        return lease_rows(visit);
      case Bucket::kMeta:
        return give(meta(), visit);
      default:
        return give(tables_->rows(bucket), visit);
    }
  }

  void key_rows_after(Revision after, const RowVisitor& visit) const override {
    walk_rows(after, visit, [this](const model::Record& evicted) {
      absl::StatusOr<model::RecordRef> loaded = with_value(evicted);
      if (loaded.ok()) return *std::move(loaded);
      if (failure_.ok()) failure_ = loaded.status();
      return model::RecordRef();
    });
  }

  void key_row_sizes(const RowVisitor& visit) const override {
    std::string zeros;
    walk_rows(-1, visit, [&](const model::Record& evicted) {
      zeros.resize(std::max(zeros.size(), evicted.value_size()));
      return model::RecordRef::adopt(evicted.with_value({zeros.data(), evicted.value_size()}));
    });
  }

  void key_row_ids(Revision from, const std::function<bool(model::RowId)>& visit) const override {
    RowWalk walk(machine_, from, revision_);
    bool wanted = true;
    const auto each = [&](const model::Record& record) {
      wanted = wanted && visit(model::RowId::of(record));
    };
    while (wanted && walk.next(kRowsPerPin, each)) {
    }
  }

  absl::StatusOr<model::RecordRef> with_value(const model::Record& record) const override {
    if (record.evicted()) return load_evicted(machine_.cache().options(), record);
    return share_record(record);
  }

  void each_version(std::string_view prefix, Visitor visit) const override {
    KEELSON_CHECK(rows_.has_value(), "versions are read from a pinned state");
    if (!records_) records_.emplace(machine_);
    std::string from(prefix);
    for (;;) {
      const std::vector<const model::Record*> heads = newest_versions(from);
      for (const model::Record* head : heads) {
        if (!head->key().starts_with(prefix) || !visit_chain(head, visit)) return;
      }
      if (heads.size() < kRowsPerPin) return;
      from.assign(heads.back()->key()).push_back('\0');
    }
  }

 private:
  // Records are referenced under the pin and visited outside of it, for the visitor may do I/O.
  // `fill` gives an evicted record a value, or null to end the walk.
  void walk_rows(Revision after, const RowVisitor& visit,
                 absl::FunctionRef<model::RecordRef(const model::Record&)> fill) const {
    if (after >= revision_) return;
    RowWalk walk(machine_, after + 1, revision_);
    std::vector<model::RecordRef> chunk;
    std::string key;
    bool more = true;
    while (more) {
      chunk.clear();
      more = walk.next(kRowsPerPin,
                       [&](const model::Record& record) { chunk.push_back(share_record(record)); });
      for (model::RecordRef& each : chunk) {
        const model::RecordRef record = each->evicted() ? fill(*each) : std::move(each);
        if (!record) return;
        key.clear();
        append_row_key(*record, key);
        if (!visit(key, record->row())) return;
      }
    }
  }

  // Of the next keys from `from` on. Only the index needs the epoch's pin: while rows and records
  // are pinned, no record is freed or moved and no chain is cut.
  std::vector<const model::Record*> newest_versions(std::string_view from) const {
    std::vector<const model::Record*> heads;
    heads.reserve(kRowsPerPin);
    const Epochs::Pin pinned = machine_.pin();
    const model::KeyRange rest{from, std::string_view("\0", 1)};
    scan(*machine_.view().state.root, rest, [&](const Leaf& leaf, size_t begin, size_t end) {
      for (; begin < end && heads.size() < kRowsPerPin; ++begin) {
        heads.push_back(leaf.cells[begin]->newest());
        __builtin_prefetch(heads.back());
      }
      return heads.size() < kRowsPerPin;
    });
    return heads;
  }

  // False if the visitor stops.
  bool visit_chain(const model::Record* record, Visitor visit) const {
    while (record != nullptr && record->mod() > revision_) record = record->previous();
    for (bool newest = true; record != nullptr; newest = false, record = record->previous()) {
      const bool oldest = record->mod() <= scheduled_compact_;
      if (oldest && record->tombstone()) break;
      const Next next = visit(*record, newest);
      if (next == Next::kStop) return false;
      if (oldest || next == Next::kNextKey) break;
    }
    return true;
  }

  static void give(const Rows& rows, const RowVisitor& visit) {
    for (const auto& [key, value] : rows) {
      if (!visit(key, value)) return;
    }
  }

  Rows meta() const {
    Rows rows;
    if (std::string state = tables_->conf_state(); !state.empty()) rows["confState"] = state;
    rows["consistent_index"] = base::be64(index_.value());
    if (finished_compact_ >= 0) rows["finishedCompactRev"] = model::revision_key(finished_compact_);
    if (scheduled_compact_ >= 0)
      rows["scheduledCompactRev"] = model::revision_key(scheduled_compact_);
    if (tables_->settings) encode(*tables_->settings, rows[std::string(kSettingsKey)]);
    rows["storageVersion"] = base::storage_version(tables_->cluster_version);
    rows["term"] = base::be64(term_.value());
    if (tables_->auth->enabled() && tables_->unchecked_writes != machine_.leaderless()) {
      rows.emplace(backends::kUncheckedWritesKey,
                   tables_->unchecked_writes ? backends::unchecked_writes_value(index_) : "no");
    }
    for (const uint64_t value : tables_->ignored_force_disable)
      rows[std::string(backends::kIgnoredForceDisableKey)] += base::be64(value);
    return rows;
  }

  void lease_rows(const RowVisitor& visit) const {
    std::optional<LeaseId> after;
    for (;;) {
      auto chunk = machine_.leases().rows(index_, after, kRowsPerPin);
      if (chunk.empty()) return;
      for (const auto& [id, row] : chunk) {
        std::string value;
        base::wire::append_int(value, 1, id);
        base::wire::append_int(value, 2, row.ttl);
        base::wire::append_int(value, 3, row.remaining);
        base::wire::append_uint(value, kRenewalField, row.renewal.value());
        if (!visit(base::be64(static_cast<uint64_t>(id)), value)) return;
      }
      after = chunk.back().first;
    }
  }

  const StateMachine& machine_;
  std::optional<RowPin> rows_;
  mutable std::optional<RecordPin> records_;
  mutable absl::Status failure_;
  backends::RowTotals totals_;
  Index index_;
  Term term_;
  Revision revision_ = 0;
  Revision scheduled_compact_ = -1, finished_compact_ = -1;
  std::shared_ptr<const Tables> tables_;
};
}  // namespace

std::unique_ptr<backends::CheckpointSource> StateMachine::checkpoint(bool pin_rows) const {
  return std::make_unique<Source>(*this, pin_rows);
}

}  // namespace keelson::engine
