// Creates NativeLog's components from what startup.h has found.

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/request_timeout.h"
#include "api/base/status.h"
#include "backends/contract/formats/request_ids.h"
#include "backends/native/native_log.h"

namespace keelson::native {

namespace {
core::Config raft_config(const NativeOptions& options, MemberId self) {
  core::Config out;
  out.self = self;
  out.pre_vote = options.pre_vote;
  out.append_bytes = options.append_bytes;
  out.injected_bug = options.injected_bug;
  out.election_ticks =
      static_cast<uint32_t>(std::max<int64_t>(2, options.election_timeout / options.heartbeat));
  return out;
}
}  // namespace

absl::Status NativeLog::start(backends::LogListener& listener) {
  KEELSON_CHECK(listener_ == nullptr, "a log is started or read once");
  listener_ = &listener;
  const auto connect_for_repair = [this](const backends::Identity& identity) {
    receiver_.set_has_state(false);
    network_ = parts_.connect(identity, receiver_);
    return network_.get();
  };
  absl::StatusOr<Started> started =
      start_up({options_, parts_, metrics_, directory_, encryption_, members_, listener, database_,
                [this] { return make_database(); }, receiver_.fetch(), connect_for_repair});
  if (!started.ok()) {
    network_.reset();
    return started.status();
  }
  metadata_ = started->metadata;
  storage_ = std::move(started->storage);
  values_ = database_->values.get();
  make_checkpointer(*started);
  KEELSON_RETURN_IF_ERROR(begin(*started));
  // A log elsewhere may not be there one day: the database file tells that there was one.
  // Otherwise a full disk must not prevent the start, and the schedule tries again.
  const bool required = directory_.log_is_elsewhere() && directory_.database_file() == nullptr;
  if (started->needs_checkpoint && (required || options_.keep_database_current)) {
    const absl::Status saved = checkpointer_->save().error;
    if (!saved.ok() && required)
      return base::with_context("cannot write the initial database file", saved);
  }
  make_repair();
  running_ = true;
  checkpointer_->start();
  if (!options_.stepped) thread_ = parts_.threads.start("log", [this] { run(); });
  return absl::OkStatus();
}

absl::Status NativeLog::read(backends::LogListener& listener) {
  KEELSON_CHECK(listener_ == nullptr, "a log is started or read once");
  listener_ = &listener;
  KEELSON_RETURN_IF_ERROR(directory_.find());
  KEELSON_RETURN_IF_ERROR(directory_.lock(wal::Wal::Use::kRead, held_));
  KEELSON_RETURN_IF_ERROR(encryption_.start(/*read_only=*/true));
  RecoveryReport report;
  KEELSON_ASSIGN_OR_RETURN(
      StoredState stored,
      StoredState::read({directory_, options_, parts_, encryption_}, {}, report));
  return DeliveredState::deliver_offline(std::move(stored), {listener, members_, *database_},
                                         report);
}

std::shared_ptr<Database> NativeLog::make_database() {
  const auto request = [this] {
    if (running_) checkpointer_->request_checkpoint();
  };
  auto values = std::make_shared<values::FileValues>(
      values::FileValuesParts{parts_.clock, metrics_.value_read_seconds,
                              options_.min_evicted_value_bytes, request, !options_.stepped});
  return std::make_shared<Database>(Database{std::move(values), nullptr});
}

void NativeLog::make_checkpointer(const Started& started) {
  const auto fatal = [this](std::string why) {
    inbox_.run([this, why = std::move(why)] { on_fatal_error(why); });
  };
  wal::Wal& files = storage_->files();
  database_writer_ = std::make_unique<DatabaseWriter>(
      DatabaseWriterParts{options_, parts_, metrics_, directory_, encryption_, *listener_, disk_,
                          files, saved_index_, fatal},
      database_, started.checkpoint_index, started.checkpoint_bytes);
  disk_.add_written(started.unsaved_bytes, started.raft.entries.empty()
                                               ? started.raft.applied
                                               : started.raft.entries.back().index);
  checkpointer_ = std::make_unique<Checkpointer>(
      CheckpointParts{options_, parts_, directory_, *database_writer_, disk_, files, *this},
      ReencryptionParts{
          .system = parts_,
          .encryption = encryption_,
          .files = files,
          .end_segment = [this] { inbox_.run([this] { end_segment(); }); },
          .extend_log = [this](Index until) { inbox_.run([this, until] { extend_log(until); }); },
          .has_leader = [this] { return leader_ != 0; }});
}

// A member that is its own quorum leads when this returns.
absl::Status NativeLog::begin(Started& started) {
  change_id_ = backends::first_request_id(metadata_.member, parts_.clock.wall());
  commit_ = started.raft.applied.value();
  KEELSON_RETURN_IF_ERROR(connect());
  node::NodeOptions options;
  options.raft = raft_config(options_, metadata_.member);
  options.tick = options_.heartbeat;
  options.initial_tick_advance = options_.initial_tick_advance;
  options.resume_bytes = options_.segment_bytes / 16;
  options.kept_entries = options_.catchup_entries();
  options.kept_bytes = options_.kept_bytes;
  options.raft.flow.bytes = options_.inflight_bytes;
  options.request_timeout = base::request_timeout(options_.election_timeout);
  if (options_.stepped) saved_index_.stop_waiting();
  wal_ = std::make_unique<WalQueue>(WalQueueParts{
      options_, parts_, *storage_, disk_, network_.get(), inbox_, [this] { on_written(); }});
  // While it blocks: the node takes a new term without waiting to learn whether the disk is full.
  (void)wal_->reserve(0, 0);
  node_ = std::make_unique<node::Node>(
      options, std::move(started.raft),
      node::NodeDependencies{*wal_, *this, network_.get(), parts_.clock, random_});
  catch_up_ = std::make_unique<CatchUp>(CatchUpParts{options_, parts_, encryption_, *storage_,
                                                     *wal_, *node_, inbox_, directory_.log(),
                                                     [this] { checkpointer_->released(); }});
  if (network_ != nullptr) {
    handover_ = std::make_unique<Handover>(
        HandoverParts{options_, parts_, metrics_, members_, *wal_, *node_, *network_});
  }
  if (members_.sole_voter(metadata_.member)) node_->campaign();
  node::Inputs first;
  if (started.needs_segment) first.tasks.emplace_back([this] { end_segment(); });
  turn(first);
  return storage_->failure();
}

}  // namespace keelson::native
