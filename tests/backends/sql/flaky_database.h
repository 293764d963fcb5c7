// An SQLite file as a database that processes share and that fails: connections end before or
// behind an append, by seed. Outcomes are then in doubt, as they are across a network.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <utility>

#include "api/base/status.h"
#include "backends/sql/driver/forwarding.h"
#include "backends/sqlite/sqlite_database.h"

namespace keelson::tests {

// How often, of a hundred appends.
struct Faults {
  std::atomic<int> before{0}, behind{0};
  std::atomic<bool> unreachable{false};
  // No answer comes until the connection is severed, or interrupted: then `frozen` ends, as if new
  // ones led to another server.
  std::atomic<bool> frozen{false};
  std::atomic<bool> freeze_at_append{false};  // the next append sets `frozen`
  std::atomic<bool> leave{false};  // becomes unreachable at the first connection that is cut
  std::atomic<int> refused{0};     // so many appends are, as by a role without rights
  std::atomic<int> too_large{0};   // so many appends would take the disk's reserve
  // Of the other writes, the one with this number loses a conflict, as against another Galera node.
  std::atomic<int> conflict_at{0};
  // Every lock of the log's head loses a conflict, as while another Galera node appends steadily.
  std::atomic<bool> loses_head{false};
  std::atomic<bool> in_group{false};  // each `server` is a node of one Galera cluster
  // The database takes no writes. Connections that were made meanwhile take none afterwards either,
  // as where that is a setting of the role.
  std::atomic<bool> no_writes{false};
  std::atomic<int> connects{0};     // how often a connection was asked for
  std::atomic<int> load_reads{-1};  // so many reads of loads are answered; negative: all
  std::atomic<int> server{0};       // a change of it is a failover, which ends all connections
  // Called on the loading thread, without a lock: at each read of a load, behind each load. Not
  // changed while there are connections.
  std::function<void()> in_load, behind_load;
};

class FlakyDatabase final : public sql::Database {
 public:
  // `file` outlives it and may be shared by several.
  FlakyDatabase(const sql::Database& file, Faults& faults, uint64_t seed)
      : file_(file), faults_(faults), random_(seed) {}

  absl::StatusOr<std::unique_ptr<sql::Session>> connect(
      const sql::ConnectOptions& options) const override;
  void interrupt() override {
    ++interrupts_;
    faults_.frozen = false;
  }
  void close() override { severed_ = true; }
  bool exclusive() const override { return false; }
  const sql::Dialect& dialect() const override { return file_.dialect(); }

 private:
  class Flaky;
  bool strikes(int of_hundred) const {
    std::lock_guard lock(mutex_);
    return static_cast<int>(random_() % 100) < of_hundred;
  }

  const sql::Database& file_;
  Faults& faults_;
  std::atomic<bool> severed_{false};
  std::atomic<int> interrupts_{0};
  mutable std::mutex mutex_;
  mutable std::mt19937_64 random_;
};

class FlakyDatabase::Flaky final : public sql::ForwardingSession {
 public:
  Flaky(std::unique_ptr<sql::Session> session, const FlakyDatabase& database)
      : ForwardingSession(database.dialect(), std::move(session)), database_(database) {}

  absl::StatusOr<int64_t> run(std::string_view text, sql::Params params, sql::RowFn row) override {
    if (loads_ && database_.faults_.in_load) database_.faults_.in_load();
    wait_frozen();
    const bool reads_on = !loads_ || database_.faults_.load_reads < 0 ||
                          database_.faults_.load_reads.fetch_sub(1) > 0;
    if (lost() || !reads_on) return cut();
    if (reads_only() && !text.starts_with("SELECT")) return no_writes();
    if (!text.starts_with("SELECT")) KEELSON_RETURN_IF_ERROR(conflict());
    if (database_.faults_.loses_head && text.starts_with("UPDATE log_head"))
      return sql::error(sql::kConflict, "deadlock");
    return inner_->run(text, params, row);
  }
  absl::StatusOr<bool> lock(bool wait) override {
    KEELSON_RETURN_IF_ERROR(conflict());
    return inner_->lock(wait);
  }
  absl::Status sync_visible_commits() override { return conflict(); }
  absl::Status begin(sql::Isolation isolation) override {
    loads_ = isolation == sql::Isolation::kSnapshot;
    return lost() ? cut() : inner_->begin(isolation);
  }
  void rollback() override {
    inner_->rollback();
    if (std::exchange(loads_, false) && database_.faults_.behind_load) {
      database_.faults_.behind_load();
    }
  }
  absl::StatusOr<sql::Position> append(const sql::Append& batch) override {
    if (database_.faults_.freeze_at_append.exchange(false)) database_.faults_.frozen = true;
    wait_frozen();
    if (lost() || database_.strikes(database_.faults_.before)) return cut();
    if (reads_only()) return no_writes();
    if (database_.faults_.refused > 0) {
      --database_.faults_.refused;
      return sql::error(sql::kRejected, "permission denied");
    }
    if (database_.faults_.too_large > 0) {
      --database_.faults_.too_large;
      return sql::error(sql::kOnlyReserveLeft, "the disk is full");
    }
    absl::StatusOr<sql::Position> after = inner_->append(batch);
    if (database_.strikes(database_.faults_.behind)) return cut();
    return after;
  }
  absl::StatusOr<sql::ServerIdentity> identify() override {
    if (lost()) return cut();
    KEELSON_ASSIGN_OR_RETURN(sql::ServerIdentity server, inner_->identify());
    server.id += std::to_string(server_);
    if (database_.faults_.in_group) server.group = "cluster";
    return server;
  }

 private:
  bool lost() const {
    return cut_ || database_.severed_ || database_.faults_.unreachable ||
           begun_ != database_.interrupts_ || server_ != database_.faults_.server;
  }
  bool reads_only() const { return made_read_only_ || database_.faults_.no_writes; }
  static absl::Status no_writes() {
    return {sql::kNoWrites, "cannot do that in a read-only transaction"};
  }
  absl::Status conflict() const {
    if (--database_.faults_.conflict_at != 0) return absl::OkStatus();
    return sql::error(sql::kConflict, "deadlock");
  }
  void wait_frozen() const {
    while (database_.faults_.frozen && !database_.severed_) {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
  }
  absl::Status cut() {
    cut_ = true;
    if (database_.faults_.leave) database_.faults_.unreachable = true;
    inner_->rollback();
    return {sql::kConnectionLost, "the connection was cut"};
  }
  const FlakyDatabase& database_;
  const int begun_ = database_.interrupts_, server_ = database_.faults_.server;
  const bool made_read_only_ = database_.faults_.no_writes;
  bool cut_ = false, loads_ = false;
};

inline absl::StatusOr<std::unique_ptr<sql::Session>> FlakyDatabase::connect(
    const sql::ConnectOptions& options) const {
  ++faults_.connects;
  if (faults_.unreachable || severed_)
    return sql::error(sql::kConnectionLost, "the database is out of reach");
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<sql::Session> session, file_.connect(options));
  return std::make_unique<Flaky>(std::move(session), *this);
}

}  // namespace keelson::tests
