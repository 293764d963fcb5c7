// Delivers the log to the store in order, checking the chain of hashes. Where it cannot continue,
// because the log was truncated or has another history, it loads the checkpoint tables.
#pragma once

#include <atomic>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/sql/crypt/encryption.h"
#include "backends/sql/log/backlog.h"
#include "backends/sql/log/history_guard.h"
#include "backends/sql/log/in_flight.h"
#include "backends/sql/log/instance_registry.h"
#include "backends/sql/log/maintenance.h"
#include "backends/sql/tables/loader.h"
#include "backends/storage/values/spill_writer.h"

namespace keelson::sql {

// The log thread's, or the starting one's, except where noted. After an error the caller must
// replace the session; the next call then continues what was interrupted.
class LogReader {
 public:
  struct Dependencies {
    Progress& progress;
    ProposalQueue& queue;
    ListenerProxy& listener;
    InFlight& in_flight;
    Encryption& encryption;
    HistoryGuard& guard;
    InstanceRegistry& registry;
    Maintenance& maintenance;
    values::SpillWriter* spill;  // null: all values stay in memory
  };
  LogReader(const Environment& env, const Dependencies& deps);

  const Position& position() const { return position_; }

  // Runs HistoryGuard::check() to its end. Comes first on every new connection.
  absl::Status verify_server(Session& session);
  // The first load, and the log after it. It can be repeated after kConflict.
  absl::Status recover(Session& session);
  // Delivers everything up to the log's head.
  absl::Status catch_up(Session& session);
  // Delivers the batch in flight, which the log has before `after` as `stored`, and all before it.
  absl::Status on_appended(Session& session, const Position& after, std::string_view stored);
  // Reloads if the value cache file is damaged, unless it did so recently.
  absl::Status repair_cache(Session& session);

  // These are thread-safe.
  void on_applied(Index index) { applied_ = index.value(); }
  Index applied() const { return Index(applied_); }
  void report_damage() { damaged_ = true; }
  bool damaged() const { return damaged_; }

 private:
  enum class Reload : uint8_t { kNone, kTruncated, kDiverged, kDamaged };

  absl::StatusOr<Reload> read_to_head(Session& session);
  // The batches up to `durable_seq` are known to be durable.
  absl::StatusOr<Reload> read_log(Session& session, int64_t durable_seq = 0);
  absl::StatusOr<Reload> deliver(Session& session, const LogRow& row, std::string_view stored);
  absl::Status hand_to_store(const LogRow& row, std::string_view commands, const Batch* own);
  void wait_for_memory();
  absl::Status reload(Session& session, const absl::StatusOr<Reload>& reason);
  absl::Status load(Session& session);
  absl::Status load_snapshot(Session& session);
  absl::Status install(Loader& loader, bool went_back);

  const Environment& env_;
  const Dependencies deps_;
  base::Counter& reloads_;
  Position position_;
  Backlog backlog_;
  bool loaded_ = false, recovered_ = false;
  Reload pending_ = Reload::kNone;  // until a load has succeeded
  base::MonotonicTime next_repair_;
  base::Duration repair_delay_{0};
  std::vector<std::string_view> commands_;   // kept for its capacity
  std::vector<backends::LogEntry> entries_;  // likewise
  std::atomic<uint64_t> applied_{0};
  std::atomic<bool> damaged_{false};
};

}  // namespace keelson::sql
