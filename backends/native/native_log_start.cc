// Creates NativeLog's components from what startup.h has found, and stops them again.

#include <string>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/native_log.h"
#include "backends/native/replica/replica.h"

namespace keelson::native {

NativeLog::NativeLog(NativeOptions options, NativeParts parts)
    : options_(std::move(options)),
      parts_(std::move(parts)),
      metrics_(parts_.metrics),
      directory_(options_, parts_),
      disk_(parts_.files, directory_, options_),
      encryption_(parts_.key_manager, parts_.files, directory_),
      databases_([this] { return make_database(); }),
      saved_index_([this] { checkpointer_->wake(); }),
      log_thread_(parts_.threads, parts_.clock),
      receiver_(
          {parts_, directory_, encryption_,
           [this] {
             log_thread_.post([](Replica& replica) { replica.node().no_space_for_snapshot(); });
           }},
          log_thread_, [this] { return disk_report(); }) {}

NativeLog::~NativeLog() {
  stop();
}

std::shared_ptr<Database> NativeLog::make_database() {
  const auto request_checkpoint = [this] {
    if (serving()) checkpointer_->request_checkpoint();
  };
  const auto pause = [&threads = parts_.threads](base::Duration time) { threads.sleep(time); };
  auto values = std::make_shared<values::FileValues>(
      values::FileValuesParts{parts_.clock, metrics_.value_read_seconds,
                              options_.min_evicted_value_bytes, request_checkpoint, pause});
  return std::make_shared<Database>(Database{std::move(values), nullptr});
}

// --- The start ---

absl::Status NativeLog::start(backends::LogListener& listener) {
  KEELSON_CHECK(phase_ == Phase::kNew, "a log is started or read once");
  phase_ = Phase::kLoading;
  LogMembers members(options_.max_learners);
  KEELSON_ASSIGN_OR_RETURN(Started started, load(listener, members));
  identity_ = {started.metadata.cluster, started.metadata.member};
  storage_ = std::move(started.storage);
  make_checkpointer(started, listener);
  KEELSON_RETURN_IF_ERROR(connect(started, members));
  make_wal_queue();

  log_thread_.begin(
      {.options = options_,
       .system = parts_,
       .metrics = metrics_,
       .self = identity_.member,
       .listener = listener,
       .databases = databases_,
       .wal = *wal_,
       .storage = *storage_,
       .upkeep = *upkeep_,
       .directory = directory_,
       .encryption = encryption_,
       .database_writer = *database_writer_,
       .checkpointer = *checkpointer_,
       .saved_index = saved_index_,
       .disk = disk_,
       .quorum_space = quorum_space_,
       .damage = damage_,
       .fetch = receiver_.fetch()},
      {std::move(started.raft), std::move(members), network_.get(), started.needs_segment});
  KEELSON_RETURN_IF_ERROR(storage_->failure());
  if (started.needs_checkpoint) KEELSON_RETURN_IF_ERROR(save_first_checkpoint());

  phase_ = Phase::kServing;
  checkpointer_->start();
  log_thread_.start();
  return absl::OkStatus();
}

absl::StatusOr<Started> NativeLog::load(backends::LogListener& listener, LogMembers& members) {
  const auto connect_for_repair = [this](const backends::Identity& identity) {
    receiver_.set_has_state(false);
    network_ = parts_.connect(identity, receiver_);
    return network_.get();
  };
  absl::StatusOr<Started> started =
      start_up({options_, parts_, metrics_, directory_, encryption_, members, listener,
                databases_.slot(), databases_.maker(), receiver_.fetch(), connect_for_repair});
  databases_.publish();
  if (!started.ok()) network_.reset();
  return started;
}

absl::Status NativeLog::connect(const Started& started, const LogMembers& members) {
  receiver_.set_has_state(true);
  if (parts_.connect && network_ == nullptr) network_ = parts_.connect(identity_, receiver_);
  if (network_ != nullptr) return absl::OkStatus();
  const bool has_peers = started.metadata.joined || members.roster().members.size() > 1;
  if (!has_peers) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the cluster has other members, but the peer transport is not running: check "
      "--listen-peer-urls and earlier log messages");
}

void NativeLog::make_checkpointer(const Started& started, backends::LogListener& listener) {
  const auto fatal = [this](const std::string& why) {
    log_thread_.post(
        [cause = absl::DataLossError(why)](Replica& replica) { replica.on_fatal_error(cause); });
  };
  wal::Wal& files = storage_->files();
  database_writer_ = std::make_unique<DatabaseWriter>(
      DatabaseWriterParts{options_, parts_, metrics_, directory_, encryption_, listener, disk_,
                          files, saved_index_, fatal},
      databases_.get(), started.checkpoint_index, started.checkpoint_bytes);
  const std::vector<core::Entry>& entries = started.raft.entries;
  disk_.add_written(started.unsaved_bytes,
                    entries.empty() ? started.raft.applied : entries.back().index);

  const auto on_checkpoint = [this](wal::SnapshotRecord record) {
    log_thread_.post([record = std::move(record)](Replica& replica) mutable {
      replica.on_checkpoint(std::move(record));
    });
  };
  const auto on_no_room = [this] {
    log_thread_.post([](Replica& replica) { replica.free_wal_space(); });
  };
  const auto on_damage = [this] {
    if (serving()) report_own_damage();
  };
  const auto end_segment = [this] {
    log_thread_.post([](Replica& replica) { replica.end_segment(); });
  };
  const auto extend_log = [this](Index until) {
    log_thread_.post([until](Replica& replica) { replica.extend_log(until); });
  };
  checkpointer_ = std::make_unique<Checkpointer>(
      CheckpointParts{options_, parts_, directory_, *database_writer_, disk_, files,
                      [this] { return log_thread_.applied(); }, on_checkpoint, on_no_room,
                      on_damage},
      ReencryptionParts{parts_, encryption_, files, end_segment, extend_log,
                        [this] { return log_thread_.status().leader != MemberId(); }});
}

void NativeLog::make_wal_queue() {
  node::Inbox& inbox = log_thread_.inbox();
  upkeep_ =
      std::make_unique<WalUpkeep>(WalUpkeepParts{*storage_, encryption_, *checkpointer_, inbox});
  wal_ =
      std::make_unique<WalQueue>(WalQueueParts{options_, parts_, *storage_, disk_, network_.get(),
                                               inbox, [this] { upkeep_->on_written(); }});
}

absl::Status NativeLog::save_first_checkpoint() {
  // A log elsewhere may not be there one day: the database file tells that there was one.
  const bool required = directory_.log_is_elsewhere() && directory_.database_file() == nullptr;
  if (required)
    return base::with_context("cannot write the initial database file",
                              checkpointer_->save().error);
  // A full disk must not prevent the start. The schedule tries again.
  if (options_.keep_database_current) (void)checkpointer_->save();
  return absl::OkStatus();
}

absl::StatusOr<backends::LogEnd> NativeLog::read(backends::LogListener& listener) {
  KEELSON_CHECK(phase_ == Phase::kNew, "a log is started or read once");
  phase_ = Phase::kLoading;
  KEELSON_RETURN_IF_ERROR(directory_.find());
  KEELSON_RETURN_IF_ERROR(directory_.lock(wal::Wal::Use::kRead, held_));
  KEELSON_RETURN_IF_ERROR(encryption_.start(/*read_only=*/true));
  RecoveryReport report;
  KEELSON_ASSIGN_OR_RETURN(
      StoredState stored,
      StoredState::read({directory_, options_, parts_, encryption_}, {}, report));
  LogMembers members(options_.max_learners);
  const backends::LogEnd end{stored.metadata().cluster, stored.metadata().member,
                             stored.log().last};
  KEELSON_RETURN_IF_ERROR(DeliveredState::deliver_offline(
      std::move(stored), {listener, members, *databases_.get()}, report));
  return end;
}

// --- The stop ---

void NativeLog::stop() {
  Phase expected = Phase::kServing;
  if (!phase_.compare_exchange_strong(expected, Phase::kStopped)) return;
  saved_index_.close();
  checkpointer_->stop();
  // Peers are not heard any more, or there would be no end of their messages.
  receiver_.close();
  log_thread_.drain();
  // Before the last checkpoint, which takes time. A closed connection hastens an election.
  network_.reset();
  log_thread_.stop();
}

}  // namespace keelson::native
