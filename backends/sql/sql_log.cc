#include "backends/sql/sql_log.h"

#include <utility>

#include "api/base/status.h"
#include "backends/sql/log/log_loop.h"
#include "backends/sql/log/member.h"
#include "backends/sql/log/notification_loop.h"
#include "backends/sql/log/position_saver.h"
#include "backends/sql/log/watchdog.h"
#include "backends/sql/tables/older_instances.h"
#include "backends/sql/tables/schema.h"

namespace keelson::sql {
namespace {

constexpr base::Duration kConflictRetryPeriod = std::chrono::seconds(30);
constexpr base::Duration kConflictRetryInterval = std::chrono::milliseconds(20);

class SqlLog final : public backends::Log,
                     public backends::SharedDatabase,
                     private backends::Storage {
 public:
  SqlLog(SqlOptions options, std::unique_ptr<Database> database, const SqlRuntime& runtime,
         std::unique_ptr<values::SpillWriter> spill)
      : database_(std::move(database)),
        spill_(std::move(spill)),
        // The ID is positive, so that every client and database holds it alike.
        env_{runtime, std::move(options), *database_,
             static_cast<int64_t>(runtime.random.next() >> 1 | 1)} {}
  ~SqlLog() override { stop(); }

  absl::Status start(backends::LogListener& listener) override;
  void stop() override;
  backends::Identity identity() const override { return {cluster_, registry_.member()}; }
  backends::LogStatus status() override;

  void append(std::vector<backends::Proposal> proposals) override {
    queue_.push(std::move(proposals), env_.clock.now());
  }
  void on_applied(Index index) override { reader_.on_applied(index); }
  void read_barrier(base::Done<backends::BarrierReply> done) override {
    if (sole_writer()) return std::move(done)({model::Error::kNone, reader_.applied()});
    barrier_.request(std::move(done));
  }
  bool sole_writer() const override { return database_->exclusive(); }

  backends::SharedDatabase* shared_database() override { return this; }
  std::vector<model::Member> live_members() override { return registry_.members(); }
  uint64_t level() const override { return encryption_.level(); }
  bool has_bumped_revision() const override { return guard_.has_bumped(); }

  backends::Storage& storage() override { return *this; }
  std::shared_ptr<backends::ValueStore> values() override {
    return spill_ == nullptr ? nullptr : spill_->values();
  }
  void report_damage(const backends::ValueStore& damaged) override {
    if (&damaged == values().get()) reader_.report_damage();
  }
  backends::Damage damage() const override {
    return reader_.damaged() ? backends::Damage::kRepairing : backends::Damage::kNone;
  }
  backends::DiskSpace disk_space() const override {
    using enum backends::DiskSpace;
    return database_->out_of_space() ? kExhausted : kEnough;
  }
  // A database server reclaims space by itself.
  void reclaim(base::Done<model::Error> done) override {
    if (database_->exclusive()) return maintenance_.reclaim(std::move(done));
    std::move(done)(model::Error::kNone);
  }

 private:
  absl::Status retry_conflicts(absl::FunctionRef<absl::Status()> step);
  absl::StatusOr<std::unique_ptr<Session>> open_tables();

  const std::unique_ptr<Database> database_;
  const std::unique_ptr<values::SpillWriter> spill_;
  const Environment env_;
  ClusterId cluster_;
  bool running_ = false;

  Progress progress_;
  ProposalQueue queue_;
  ListenerProxy listener_{env_, queue_};
  InFlight in_flight_{listener_};
  Encryption encryption_{env_.key_manager, *database_, env_.instance};
  Reencryption reencryption_{encryption_, env_.logger};
  InstanceRegistry registry_{env_, encryption_, reencryption_};
  Maintenance maintenance_{env_, {progress_, queue_, encryption_, reencryption_, registry_}};
  HistoryGuard guard_{env_, progress_};
  ServerSurvey survey_{env_, progress_, queue_};
  LogReader reader_{env_,
                    {progress_, queue_, listener_, in_flight_, encryption_, guard_, registry_,
                     maintenance_, spill_.get()}};
  LogWriter writer_{
      env_, {progress_, queue_, listener_, in_flight_, encryption_, guard_, registry_, reader_}};
  LogLoop loop_{env_,
                {progress_, queue_, listener_, in_flight_, encryption_, guard_, registry_, survey_,
                 reader_, writer_}};
  Barrier barrier_{env_, progress_, queue_, survey_};
  NotificationLoop notifications_{env_, progress_, queue_, registry_};
  PositionSaver position_saver_{env_, progress_};
  Watchdog watchdog_{env_, progress_, listener_, barrier_, loop_.responses()};
};

// Galera has no locks between nodes. It rolls back the later of two transactions instead, so any
// write of a start may lose against a running instance.
absl::Status SqlLog::retry_conflicts(absl::FunctionRef<absl::Status()> step) {
  const base::MonotonicTime deadline = env_.clock.now() + kConflictRetryPeriod;
  absl::Status status = step();
  while (status.code() == kConflict && env_.clock.now() < deadline &&
         queue_.sleep(kConflictRetryInterval))
    status = step();
  return status;
}

absl::StatusOr<std::unique_ptr<Session>> SqlLog::open_tables() {
  SavedPosition saved = position_saver_.read();
  KEELSON_ASSIGN_OR_RETURN(const Choice choice, survey_.choose_first_server(saved));
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<Session> session, database_->connect({}));
  KEELSON_ASSIGN_OR_RETURN(const FoundStore found, find_store(*session));
  if (env_.options.admit) KEELSON_RETURN_IF_ERROR(env_.options.admit(found));
  KEELSON_RETURN_IF_ERROR(retry_conflicts([&] { return prepare_schema(*session, env_.random); }));
  KEELSON_RETURN_IF_ERROR(refuse_older_instances(*database_, *session, env_.threads));
  if (found.kine_has_written())
    KEELSON_RETURN_IF_ERROR(retry_conflicts([&] { return disown_kine_table(*session); }));
  KEELSON_ASSIGN_OR_RETURN(cluster_, read_cluster_id(*session));
  if (saved.memory.cluster == cluster_) {
    guard_.set_saved_position(saved.position);
    progress_.set_bumped(saved.bumped);
  } else {
    saved.memory = {};
    saved.memory.cluster = cluster_;
  }
  progress_.change_memory([&](Memory& memory) { memory = saved.memory; });
  guard_.expect(choice);
  return session;
}

absl::Status SqlLog::start(backends::LogListener& listener) {
  listener_.attach(listener);
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<Session> session, open_tables());
  registry_.set_preferred_member(
      make_member_id(env_.digests, cluster_, env_.options.name, env_.options.client_urls));
  maintenance_.start();
  if (spill_ != nullptr) spill_->start(listener, env_.threads);
  if (absl::Status status = retry_conflicts([&] { return reader_.recover(*session); });
      !status.ok()) {
    if (spill_ != nullptr) spill_->stop();
    return status;
  }
  KEELSON_LOG(env_.logger, kInfo, "opened the database", {"seq", reader_.position().seq},
              {"index", reader_.position().next_index - 1});
  maintenance_.measure(*session);
  running_ = true;
  encryption_.adopt();  // the next report makes the store read the level
  progress_.note_contact(env_.clock.now());
  listener_.report_available(registry_.member());
  loop_.start(std::move(session));
  maintenance_.serve(listener);
  position_saver_.start();
  watchdog_.start();
  if (database_->exclusive()) return absl::OkStatus();
  barrier_.start();
  survey_.start();
  if (database_->notifies()) notifications_.start();
  return absl::OkStatus();
}

void SqlLog::stop() {
  if (!std::exchange(running_, false)) return maintenance_.stop();
  watchdog_.enter(Watchdog::Phase::kDraining);
  notifications_.request_stop();
  survey_.request_stop();
  loop_.stop();
  if (spill_ != nullptr) spill_->stop();
  barrier_.stop();
  watchdog_.enter(Watchdog::Phase::kFinishing);
  maintenance_.stop();
  survey_.join();
  notifications_.join();
  watchdog_.enter(Watchdog::Phase::kStopped);
  position_saver_.stop();

  listener_.refuse_expired();
  in_flight_.fail(backends::AppendFailure::kUnknown);
  std::vector<backends::ProposalId> queued;
  for (const QueuedProposal& each : queue_.take(SIZE_MAX)) queued.push_back(each.proposal.id);
  if (!queued.empty()) listener_.on_failed(queued, backends::AppendFailure::kUnknown);
}

backends::LogStatus SqlLog::status() {
  backends::LogStatus status;
  status.last = status.committed = Index(progress_.position().next_index - 1);
  status.term = kTerm;
  if (listener_.available()) status.leader = registry_.member();
  const DatabaseSize size = maintenance_.size();
  status.db_size = size.total;
  status.db_size_in_use = size.in_use;
  return status;
}

}  // namespace

std::unique_ptr<backends::Log> make_sql_log(SqlOptions options, std::unique_ptr<Database> database,
                                            const SqlRuntime& runtime,
                                            std::unique_ptr<values::SpillWriter> spill) {
  return std::make_unique<SqlLog>(std::move(options), std::move(database), runtime,
                                  std::move(spill));
}

}  // namespace keelson::sql
