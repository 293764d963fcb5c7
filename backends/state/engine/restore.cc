// The state from the rows of a database file.
#include <algorithm>

#include "api/base/bytes.h"
#include "api/base/wire.h"
#include "api/model/key_row.h"
#include "backends/contract/formats/auth_rows.h"
#include "backends/state/engine/extensions.h"
#include "backends/state/engine/parse_row.h"
#include "backends/state/engine/state_machine.h"

namespace keelson::engine {

namespace wire = base::wire;
using backends::Bucket;
using model::Record;

namespace {
// The main revision of a 17-byte revision key, or -1.
Revision parse_revision(std::string_view key) {
  if (key.size() != 17 || key[8] != '_') return -1;
  return static_cast<Revision>(base::load_be64(key.data()));
}

// The memory that a state may take: measured row by row while it fits, and from there on estimated,
// so that the refusal can name the size of the whole.
class Room {
 public:
  explicit Room(int64_t limit) : limit_(limit) {}

  // Before each row: its bytes, and what the state occupies so far. False: it is not to be taken.
  bool take(size_t row_bytes, int64_t occupied) {
    if (!fits(occupied)) beyond_.add(row_bytes);
    if (!over_) taken_.add(row_bytes);
    return !over_;
  }
  bool fits(int64_t occupied) {
    if (limit_ == 0 || over_ || occupied <= limit_) return !over_;
    over_ = true;
    occupied_ = occupied;
    return false;
  }
  bool over() const { return over_; }
  absl::Status refusal() const {
    // The rest has the overhead of what was taken.
    int64_t overhead =
        std::max<int64_t>(0, occupied_ - taken_.bytes) / std::max<int64_t>(1, taken_.rows);
    int64_t need = occupied_ + beyond_.bytes + beyond_.rows * overhead;
    return absl::ResourceExhaustedError("the saved state needs about " + mebibytes(need) +
                                        " of memory, the limit is " + mebibytes(limit_));
  }

 private:
  struct Rows {
    int64_t rows = 0, bytes = 0;
    void add(size_t row_bytes) {
      ++rows;
      bytes += static_cast<int64_t>(row_bytes);
    }
  };
  static std::string mebibytes(int64_t bytes) {
    return std::to_string((bytes + (1 << 20) - 1) >> 20) + " MiB";
  }
  const int64_t limit_;
  bool over_ = false;
  int64_t occupied_ = 0;  // when it was over
  Rows taken_, beyond_;
};
}  // namespace

// One restore into an empty machine. Rows are taken bucket by bucket; the first bad one stops it.
class RestoreRun {
 public:
  RestoreRun(StateMachine& machine, base::MonotonicTime now, int64_t max_bytes)
      : machine_(machine), now_(now), room_(max_bytes) {}

  absl::Status run(backends::CheckpointReader& reader) {
    machine_.index_ = reader.index();
    machine_.term_ = reader.term();
    auto tables = std::make_shared<Tables>();
    walk(reader, Bucket::kMeta, [&](auto key, auto value) { return meta_row(key, value); });
    for (Bucket bucket :
         {Bucket::kAlarm, Bucket::kCluster, Bucket::kMembers, Bucket::kMembersRemoved}) {
      walk(reader, bucket,
           [&](auto key, auto value) { return tables->take_row(bucket, key, value); });
    }
    tables->auth = read_auth(reader);
    tables->ignored_force_disable = ignored_force_disable_;
    tables->unchecked_writes =
        tables->auth->enabled() && unchecked_writes_.value_or(machine_.options_.leaderless);
    if (machine_.options_.leaderless) tables->settings = settings_;
    machine_.tables_ = std::move(tables);
    walk(reader, Bucket::kLease, [&](auto key, auto value) { return lease_row(key, value); });
    machine_.compact_ = machine_.finished_compact_ = finished_;
    machine_.scheduled_compact_ = std::max(finished_, scheduled_);
    machine_.removed_through_ = machine_.scheduled_compact_;
    read_keys(reader);
    if (status_.ok()) attach_leases();
    if (status_.ok()) room_.fits(required_bytes());
    if (room_.over()) return room_.refusal();
    if (!status_.ok()) return status_;
    machine_.events_.clear();
    machine_.current_ = std::max({machine_.log_.last_main(), finished_, scheduled_, Revision{1}});
    if (scheduled_ > finished_) machine_.schedule_compaction(scheduled_, false);
    while (machine_.cell_table_.move_some()) continue;
    machine_.epochs_.drain();
    machine_.dirty_ = true;
    machine_.publish();
    return absl::OkStatus();
  }

 private:
  template <class Row>
  void walk(backends::CheckpointReader& reader, Bucket bucket, Row row) {
    if (!status_.ok()) return;
    reader.rows(bucket, [&](std::string_view key, std::string_view value) {
      // What does not fit is only counted.
      if (!room_.take(key.size() + value.size(), required_bytes())) return true;
      status_ = row(key, value);
      return status_.ok();
    });
  }

  std::shared_ptr<const AuthState> read_auth(backends::CheckpointReader& reader) {
    auto auth = std::make_shared<AuthState>();
    for (Bucket bucket : {Bucket::kAuth, Bucket::kAuthRoles, Bucket::kAuthUsers}) {
      walk(reader, bucket, [&](std::string_view key, std::string_view value) {
        if (auth->restore_row(bucket, key, value)) return absl::OkStatus();
        return corrupt_row(bucket, "cannot parse the value");
      });
    }
    return auth;
  }

  absl::Status meta_row(std::string_view key, std::string_view value) {
    if (key == backends::kIgnoredForceDisableKey) {
      if (value.size() % 8 != 0)
        return corrupt_row(Bucket::kMeta, "cannot parse the values of --force-disable-auth");
      for (size_t at = 0; at < value.size(); at += 8)
        ignored_force_disable_.insert(base::load_be64(value.data() + at));
    }
    if (key == backends::kUncheckedWritesKey) {
      unchecked_writes_ = value == backends::unchecked_writes_value(machine_.index_);
    }
    if (key == kSettingsKey) {
      if (!decode(value, settings_.emplace()))
        return corrupt_row(Bucket::kMeta, "cannot parse the settings");
      return check_level(*settings_);
    }
    if (key != "scheduledCompactRev" && key != "finishedCompactRev") return absl::OkStatus();
    Revision revision = parse_revision(value);
    if (revision < 0) return corrupt_row(Bucket::kMeta, "cannot parse the compaction revision");
    (key == "scheduledCompactRev" ? scheduled_ : finished_) = revision;
    return absl::OkStatus();
  }

  absl::Status lease_row(std::string_view key, std::string_view value) {
    LeaseId id = 0;
    LeaseTable::Row row;
    wire::Reader reader(value);
    while (reader.next()) {
      if (reader.field() == 1) id = reader.integer();
      if (reader.field() == 2) row.ttl = reader.integer();
      if (reader.field() == 3) row.remaining = reader.integer();
      if (reader.field() == kRenewalField) row.renewal = Index(reader.uint());
    }
    if (!machine_.options_.leaderless) {
      row.renewal = Index();
      // As etcd's recovery does. Without a leader a row is what all of them have.
      row.ttl = std::max(row.ttl, machine_.options_.min_lease_ttl_seconds);
    }
    bool good = reader.ok() && key.size() == 8 &&
                base::load_be64(key.data()) == static_cast<uint64_t>(id) && id != 0 &&
                !machine_.leases_.contains(id);
    if (!good) return corrupt_row(Bucket::kLease, "malformed or duplicate lease");
    machine_.leases_.grant(id, row, machine_.index_, now_);
    return absl::OkStatus();
  }

  int64_t required_bytes() const { return machine_.working_bytes() - machine_.cache_.bytes(); }

  void read_keys(backends::CheckpointReader& reader) {
    const CacheOptions& cache = machine_.cache_.options();
    const backends::RecordVisitor visit = [&](model::RecordRef record) {
      const size_t required =
          record->memory_size() - sizeof(Record) -
          (machine_.cache_.evictable_bytes(*record) > 0 ? record->value_size() : 0);
      if (room_.take(required, required_bytes())) status_ = take(std::move(record));
      return status_.ok();
    };
    const int64_t room = -machine_.cache_.excess(machine_.working_bytes());
    removes_ = cache.values != nullptr && scheduled_ > finished_;
    if (status_.ok() && cache.values != nullptr && reader.key_records(room, visit)) return;
    removes_ = false;
    walk(reader, Bucket::kKey, [&](std::string_view key, std::string_view value) {
      absl::StatusOr<model::RecordRef> record = model::parse_key_row(key, value);
      return record.ok() ? take(*std::move(record)) : record.status();
    });
  }

  absl::Status take(model::RecordRef owned) {
    const model::RowId row = model::RowId::of(*owned);
    if (row < next_row_) return corrupt_row(Bucket::kKey, "revisions out of order");
    next_row_ = {row.main, row.sub + 1};
    if (machine_.epochs_.waiting() > 0) machine_.epochs_.drain();  // nobody reads yet
    Record* record = owned.release();
    machine_.add_row(record);
    if (record->row_size() == 0 && !record->tombstone()) return absl::OkStatus();  // a marker
    index(record);
    // A file may hold as many compacted rows as live ones. They must not add up in memory.
    if (removes_ && row.main <= scheduled_) {
      machine_.remove_entry(scheduled_, machine_.log_.view().lower(row.main, row.sub), record);
    }
    evict_excess();
    return absl::OkStatus();
  }

  void evict_excess() {
    const ValueCache& cache = machine_.cache_;
    while (cache.bytes() > 0 && cache.excess(machine_.working_bytes()) > 0 &&
           machine_.evictor_.evict_next(cache.options().values->stored_through())) {
    }
  }

  void index(Record* record) {
    Cell* cell = machine_.cell_table_.find(record->key());
    Record* head = cell == nullptr ? nullptr : cell->newest();
    bool lived = head != nullptr && !head->tombstone();
    bool lives = !record->tombstone();
    record->set_previous(head);
    if (cell == nullptr) {
      cell = machine_.cells_.make(record);
      machine_.tree_.insert(cell);
      machine_.cell_table_.insert(cell);
      if (!lives) machine_.tree_.set_live(record->key(), false);
    } else {
      cell->head.store(record, std::memory_order_release);
      if (lived != lives) machine_.tree_.set_live(record->key(), lives);
    }
    if (lived != lives && record->mod() > machine_.scheduled_compact_) {
      machine_.births_.append(record->mod(), *cell, lives);
    }
  }

  // etcd links a key to the lease of its last row.
  void attach_leases() {
    scan(*machine_.tree_.root(), {"", std::string_view("\0", 1)},
         [&](const Leaf& leaf, size_t begin, size_t end) {
           for (size_t i = begin; i < end; ++i) {
             LeaseId lease = leaf.cells[i]->newest()->lease();
             if (lease != 0) machine_.leases_.attach(lease, *leaf.cells[i]);
           }
           return true;
         });
  }

  StateMachine& machine_;
  base::MonotonicTime now_;
  Room room_;
  absl::Status status_;
  Revision scheduled_ = -1, finished_ = -1;
  std::optional<model::SettingsRequest> settings_;
  std::optional<bool> unchecked_writes_;
  std::set<uint64_t> ignored_force_disable_;
  model::RowId next_row_;
  bool removes_ = false;  // compacted rows as they come
};

absl::Status StateMachine::restore(backends::CheckpointReader& rows, base::MonotonicTime now,
                                   int64_t max_bytes) {
  return RestoreRun(*this, now, max_bytes).run(rows);
}

}  // namespace keelson::engine
