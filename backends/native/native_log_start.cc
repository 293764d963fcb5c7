// NativeLog's start: recovery, bootstrap, and the creation of its components.

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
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
  const BootstrapPlan plan = plan_bootstrap(options_, parts_.digests);
  std::vector<wal::HeldSegment> held;
  KEELSON_RETURN_IF_ERROR(directory_.open(encode(plan.metadata)));
  KEELSON_RETURN_IF_ERROR(directory_.lock(wal::Wal::Use::kWrite, held));
  std::optional<Recovery> recovered;
  KEELSON_RETURN_IF_ERROR(recover(recovered, held));
  Recovery& recovery = *recovered;
  directory_.remove_leftovers();
  KEELSON_RETURN_IF_ERROR(recovery.finish(directory_));
  // Before anything is answered: what was read is durable when this returns.
  std::unique_ptr<wal::Wal> files;
  const base::IoError error = wal::Wal::open(parts_.files, directory_.wal_options(), recovery.log(),
                                       std::move(held), files);
  if (!error.ok()) return error.status();
  directory_.warn_about_unknown_files();
  storage_ = std::make_unique<WalStorage>(std::move(files), recovery.log().state, recovery.recorded(),
                                          WalStorageParts{options_, parts_, metrics_, encryption_});
  if (recovery.ahead()) {
    KEELSON_RETURN_IF_ERROR(storage_->restart_after(*recovery.ahead(), recovery.log().state));
  }
  make_checkpointer(recovery);
  KEELSON_RETURN_IF_ERROR(begin(recovery, plan));
  // A log elsewhere may not be there one day: the database file tells that there was one.
  // Otherwise a full disk must not prevent the start, and the schedule tries again.
  const bool required = directory_.log_is_elsewhere();
  if (!recovery.has_checkpoint() && (required || options_.keep_database_current)) {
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

absl::Status NativeLog::recover(std::optional<Recovery>& recovery,
                                std::vector<wal::HeldSegment>& held) {
  const auto load = [&] {
    recovery.emplace(directory_, options_, parts_, encryption_, *database_);
    absl::Status status = load_state(*recovery, *listener_);
    return status.ok() ? status : recovery->explain(std::move(status));
  };
  absl::Status status = load();
  if (status.ok() || !listener_->refusal().ok()) return status;
  recovery.reset();
  database_ = make_database();
  KEELSON_RETURN_IF_ERROR(repair_at_start(std::move(status), held));
  return load();
}

// If the state cannot be served, the directory is left unchanged.
absl::Status NativeLog::load_state(Recovery& recovery, backends::LogListener& listener) {
  KEELSON_RETURN_IF_ERROR(recovery.read());
  KEELSON_RETURN_IF_ERROR(recovery.check_membership());
  const bool plain = recovery.known_plaintext();
  if (!plain) KEELSON_RETURN_IF_ERROR(encryption_.start(/*read_only=*/false));
  KEELSON_RETURN_IF_ERROR(recovery.deliver(listener, members_));
  KEELSON_RETURN_IF_ERROR(listener.refusal());
  if (plain) KEELSON_RETURN_IF_ERROR(encryption_.start(/*read_only=*/false));
  metadata_ = recovery.metadata();
  return absl::OkStatus();
}

absl::Status NativeLog::read(backends::LogListener& listener) {
  KEELSON_CHECK(listener_ == nullptr, "a log is started or read once");
  listener_ = &listener;
  Recovery recovery(directory_, options_, parts_, encryption_, *database_);
  KEELSON_RETURN_IF_ERROR(directory_.find());
  KEELSON_RETURN_IF_ERROR(directory_.lock(wal::Wal::Use::kRead, held_));
  KEELSON_RETURN_IF_ERROR(encryption_.start(/*read_only=*/true));
  if (absl::Status read = recovery.read(); !read.ok()) return recovery.explain(std::move(read));
  KEELSON_RETURN_IF_ERROR(recovery.deliver(listener, members_));
  return recovery.deliver_uncommitted(listener, members_);
}

std::shared_ptr<Database> NativeLog::make_database() {
  const auto request = [this] {
    if (running_) checkpointer_->request_checkpoint();
  };
  auto values = std::make_shared<values::FileValues>(
      values::FileValuesParts{parts_.clock, metrics_.value_read_seconds,
                              options_.min_evicted_value_bytes, request, !options_.stepped});
  values_ = values.get();
  return std::make_shared<Database>(Database{std::move(values), nullptr});
}

void NativeLog::make_checkpointer(const Recovery& recovery) {
  const auto fatal = [this](std::string why) {
    inbox_.run([this, why = std::move(why)] { on_fatal_error(why); });
  };
  database_writer_ = std::make_unique<DatabaseWriter>(
      DatabaseWriterParts{options_, parts_, metrics_, directory_, encryption_, *listener_, disk_,
                          fatal},
      database_, recovery.checkpoint_index(), recovery.checkpoint_bytes());
  disk_.add_written(recovery.bytes_after_checkpoint(), recovery.log().last);
  wal::Wal& files = storage_->files();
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
absl::Status NativeLog::begin(const Recovery& recovery, const BootstrapPlan& plan) {
  change_id_ = backends::first_request_id(metadata_.member, parts_.clock.wall());
  core::RestoredState restored;
  const bool bootstraps = recovery.empty() && should_bootstrap(plan);
  const uint64_t catchup_entries =
      options_.kept_entries == 0 ? kDefaultCatchupEntries : options_.kept_entries;
  if (bootstraps) {
    KEELSON_RETURN_IF_ERROR(bootstrap(plan, restored));
  } else {
    KEELSON_RETURN_IF_ERROR(recovery.restore(members_, catchup_entries, restored));
    if (options_.force_new_cluster) KEELSON_RETURN_IF_ERROR(force_new_cluster(restored));
  }
  KEELSON_LOG(parts_.logger, kInfo,
              bootstraps ? "starting local member" : "restarting local member",
              {"local-member-id", base::hex_id(metadata_.member.value())},
              {"cluster-id", base::hex_id(metadata_.cluster.value())},
              {"commit-index", recovery.log().state.commit.value()});
  KEELSON_RETURN_IF_ERROR(connect());
  node::NodeOptions options;
  options.raft = raft_config(options_, metadata_.member);
  options.tick = options_.heartbeat;
  options.initial_tick_advance = options_.initial_tick_advance;
  options.resume_bytes = options_.segment_bytes / 16;
  options.kept_entries = catchup_entries;
  options.kept_bytes = options_.kept_bytes;
  options.raft.flow.bytes = options_.inflight_bytes;
  options.request_timeout = base::request_timeout(options_.election_timeout);
  node_ = std::make_unique<node::Node>(
      options, std::move(restored),
      node::NodeDependencies{*storage_, *this, network_.get(), parts_.clock, random_});
  catch_up_ = std::make_unique<CatchUp>(
      CatchUpParts{options_, parts_, encryption_, *storage_, *node_, inbox_, directory_.log()});
  if (members_.sole_voter(metadata_.member)) node_->campaign();
  node::Inputs nothing;
  turn(nothing);
  return storage_->failure();
}

// Whether the flags describe the new cluster that the WAL was created for. If not, the first
// entries come from the leader.
bool NativeLog::should_bootstrap(const BootstrapPlan& plan) const {
  const Metadata& now = plan.metadata;
  return !metadata_.joined && !now.joined && now.member == metadata_.member &&
         now.cluster == metadata_.cluster;
}

absl::Status NativeLog::bootstrap(const BootstrapPlan& plan, core::RestoredState& out) {
  out.state = {Term(1), MemberId(), Index()};
  return force_commit(bootstrap_entries(plan), out);
}

// Removes the other members with configuration changes, and discards uncommitted entries.
absl::Status NativeLog::force_new_cluster(core::RestoredState& out) {
  std::vector<core::Entry> entries = force_new_cluster_entries(
      members_.roster(), metadata_.member, {out.applied.next(), out.state.term});
  if (entries.empty()) return absl::OkStatus();
  KEELSON_LOG(parts_.logger, kWarn, "forcing a new cluster with this member as its only member",
              {"local-member-id", base::hex_id(metadata_.member.value())},
              {"removed-members", members_.roster().members.size() - 1},
              {"last-index", out.applied.value()});
  return force_commit(std::move(entries), out);
}

// Replaces the entries after `out.applied` and commits the new ones without a quorum.
absl::Status NativeLog::force_commit(std::vector<core::Entry> entries, core::RestoredState& out) {
  KEELSON_CHECK(!entries.empty() && node_ == nullptr, "only the start commits without a quorum");
  std::vector<node::Committed> committed;
  for (const core::Entry& entry : entries) {
    core::ConfChange change;
    if (!accept_conf_change(entry, change))
      return absl::InvalidArgumentError("two members of --initial-cluster have the same peer URL");
    committed.push_back({&entry, 0});
  }
  const core::Entry& last = entries.back();
  out.state.commit = last.index;
  if (!storage_->save(entries, out.state, true)) return storage_->failure();
  out.members = core::Members(conf_state(members_.roster()));
  out.before = {last.index, last.term};
  out.applied = last.index;
  out.entries.clear();
  on_committed(committed);
  return absl::OkStatus();
}

}  // namespace keelson::native
