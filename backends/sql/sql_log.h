// The Log on an SQL database: the database orders the batches and makes them durable, and each
// process hands them out in that order, its own and those that it reads of others (the shape of a
// shared log such as Delos). No leader of ours, no election; reads of data never touch SQL.
//
// Threads. The first four have a connection each, the last has none:
//   sql-log      appends what gathered since the last append, reads what others appended and hands
//                out both in order; connects again and loads again when it must
//   sql-barrier  one look at the head for all linearizable reads that wait (shared databases only)
//   sql-keeper   heartbeats, steps of the checkpoint tables, cutting the log, giving space back
//   sql-listen   waits for notifications of other processes (where the database has them)
//   sql-watch    fails what waits too long while the others wait for the database; of a shared one
//                it tells the loss, and breaks the connections when nothing is answered on them or
//                they keep the process from ending
//
// Unknown outcomes: a batch whose append was cut off keeps its id. On the next connection the
// head's row lock is taken, which waits for the transaction that was left, and the id is looked
// for. If it is surely not there and the batch is younger than SqlOptions::patience, it is appended
// again under the same id, which a unique key keeps from happening twice. An older one is refused,
// and an empty batch takes its id.
//
// A database that went back in time shows in the chain of hashes, at any look, append or read of
// rows: everything is loaded again, and watchers are told.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/base/digest.h"
#include "api/base/random.h"
#include "backends/contract/log.h"
#include "backends/sql/backlog.h"
#include "backends/sql/barrier.h"
#include "backends/sql/batch.h"
#include "backends/sql/encryption.h"
#include "backends/sql/head.h"
#include "backends/sql/housekeeper.h"
#include "backends/sql/loader.h"
#include "backends/sql/mailbox.h"
#include "backends/sql/repeated.h"
#include "backends/sql/session.h"
#include "backends/storage/values/spill_writer.h"

namespace keelson::sql {

struct SqlOptions {
  HousekeepingOptions housekeeping;  // its instance is drawn here
  // How often rows of other processes are looked for; with notifications only as a safety net.
  base::Duration poll = std::chrono::milliseconds(50);
  base::Duration poll_beside_notifications = std::chrono::seconds(1);
  // Proposals that could not be appended for so long are refused: they surely are not in the log.
  base::Duration patience = std::chrono::seconds(5);
  // A shared database that has answered nothing for so long loses its connections: behind its
  // address there may be another server by now. The next time comes after twice as long, and so on.
  base::Duration silence = std::chrono::seconds(10);
  // Reading the log pauses while more bytes than this wait to be applied. 0: never.
  size_t max_unapplied_bytes = 0;
  // Called on a thread of the log when going on would be wrong: rows that no version of ours wrote.
  // Empty: the process ends.
  std::function<void(const std::string&)> fatal;
};

// All outlive the log.
struct SqlParts {
  base::Digests& digests;
  base::Clock& clock;
  base::Threads& threads;
  base::Random& random;  // used by the constructor and start() only
  base::Logger& logger;
  base::Registry& metrics;
  crypt::KeyManager* key_manager = nullptr;  // null: nothing is encrypted
};

class SqlLog final : public backends::Log, public backends::SharedDatabase {
 public:
  // Without `spill`, all values stay in memory.
  SqlLog(SqlOptions options, std::unique_ptr<Database> database, SqlParts parts,
         std::unique_ptr<values::SpillWriter> spill = nullptr);
  ~SqlLog() override;

  backends::SharedDatabase* shared_database() override { return this; }
  bool sole_writer() const override { return database_->exclusive(); }
  absl::Status start(backends::LogListener& listener) override;
  backends::Identity identity() const override { return {cluster_id_, housekeeper_.member()}; }
  std::shared_ptr<backends::ValueStore> values() override {
    return spill_ == nullptr ? nullptr : spill_->values();
  }
  void append(std::vector<backends::Proposal> proposals) override;
  void read_barrier(base::Done<backends::BarrierReply> done) override;
  void on_applied(Index index) override { applied_ = index.value(); }
  uint64_t level() const override { return encryption_.level(); }
  backends::LogStatus status() override;
  // Nothing to do for a shared database, which cleans up by itself.
  void reclaim(base::Done<model::Error> done) override;
  // The value cache file is written again, by a reload.
  void report_damage(const backends::ValueStore& damaged) override {
    if (&damaged == values().get()) damaged_ = true;
  }
  backends::Damage damage() const override {
    return damaged_ ? backends::Damage::kRepairing : backends::Damage::kNone;
  }
  std::vector<model::Member> live_members() override { return housekeeper_.members(); }
  void stop() override;

 private:
  // A batch on its way, or in doubt.
  struct Batch {
    BatchId id;
    std::string commands;  // in plaintext
    std::vector<backends::ProposalId> proposals;
    base::MonotonicTime since;  // of its oldest proposal
    bool sent_before = false;   // and cut off: what was sent then may still arrive
  };
  enum class Load : uint8_t { kFirst, kBehind, kWentBack, kDamaged };
  // How reading on ended: at the head, or at what only loading everything again can mend.
  enum class Reading : uint8_t { kThere, kGap, kOtherHistory, kLost };

  // --- sql_log.cc ---
  void watch_over();
  void refuse_old(std::unique_lock<std::mutex> listener);
  void see_off(std::unique_lock<std::mutex>& lock);
  void fail_rest();
  void listen();
  void tell_leadership(bool reachable);
  void tell_out_of_reach();
  void bear_silence(base::MonotonicTime now);
  void end(const std::string& why);

  // --- log_thread.cc, on the log's thread ---
  void run();
  bool take_turn(bool look_now);
  Batch next_batch();
  bool commit(Batch batch);
  bool refuse(const SqlError& error);
  void bear_refusal();
  void give_up(backends::AppendFailure why);
  bool settle();
  bool bury();
  bool connect_again();
  void lost(const SqlError& error);

  // --- tail.cc, on the log's thread, or the starting one ---
  absl::Status recover();
  absl::Status load(Load reason);
  absl::Status load_state(Load reason);
  absl::Status install(const CheckpointHeader& header, bool went_back);
  SqlError read_level();
  bool look();
  bool tail();
  bool mend(Reading reading);
  Reading catch_up();
  Reading read_rows();
  void wait_for_memory();
  Reading deliver(const LogRow& row, std::string_view stored, const Batch* mine);
  Reading on_unreadable(const LogRow& row, const absl::Status& reason);
  void hand_out(const LogRow& row, std::string_view commands, const Batch* mine);
  bool load_again(Load reason);
  bool rebuild_cache();

  std::string sql(std::string_view statement) const { return database_->expand(statement); }

  SqlOptions options_;
  const std::unique_ptr<Database> database_;
  const SqlParts parts_;
  const std::unique_ptr<values::SpillWriter> spill_;
  const int64_t instance_;
  ClusterId cluster_id_;
  const HeadLook head_look_;
  const std::string tail_statement_;
  Mailbox mailbox_;
  Encryption encryption_;
  Barrier barrier_;
  Housekeeper housekeeper_;
  base::Histogram& append_seconds_;
  base::Counter& reloads_;
  backends::LogListener* listener_ = nullptr;
  std::atomic<uint64_t> applied_{0};
  std::atomic<bool> damaged_{false};

  // The log thread's.
  std::unique_ptr<Session> session_;
  Position position_;
  Backlog backlog_;
  bool recovering_ = true;
  std::optional<Batch> doubtful_;
  // Everything must be loaded before anything else is read: a load was begun and not ended.
  std::optional<Load> unloaded_;
  int64_t counter_ = 0;
  base::MonotonicTime next_look_, next_rebuild_;
  base::Duration rebuild_delay_{0};
  std::vector<std::string_view> commands_;   // scratch
  std::vector<backends::LogEntry> entries_;  // scratch
  bool connected_before_ = false;
  Repeated unreachable_, refusals_;
  base::MonotonicTime next_rearm_, next_session_;  // while the database takes no writes

  // The watching thread's.
  base::Duration borne_{0};
  std::optional<base::MonotonicTime> next_interrupt_;  // while the database is silent

  // Calls to the listener come one at a time.
  std::mutex listener_mutex_;
  std::atomic<bool> reachable_{false};

  std::mutex stop_mutex_;
  std::condition_variable stop_wake_;
  // Guarded by stop_mutex_: the end has begun, the threads of calls have ended, all have.
  bool stopping_ = false, served_ = false, left_ = false;
  bool running_ = false;  // the owner's
  std::unique_ptr<base::Thread> log_thread_, listen_thread_, watch_thread_;
};

}  // namespace keelson::sql
