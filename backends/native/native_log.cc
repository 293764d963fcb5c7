#include "backends/native/native_log.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/request_timeout.h"
#include "api/base/status.h"
#include "backends/contract/formats/request_ids.h"
#include "backends/native/entries/conf_change_json.h"
#include "raft/core/codec.h"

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
// In etcd's words, which tools look for.
std::string change_of_leader(MemberId self, MemberId before, MemberId leader, Term term) {
  std::string out = "raft.node: " + base::hex_id(self.value());
  if (before == MemberId()) {
    out += " elected leader " + base::hex_id(leader.value());
  } else if (leader == MemberId()) {
    out += " lost leader " + base::hex_id(before.value());
  } else {
    out += " changed leader from " + base::hex_id(before.value()) + " to " +
           base::hex_id(leader.value());
  }
  return out + " at term " + std::to_string(term.value());
}

}  // namespace

NativeLog::NativeLog(NativeOptions options, NativeParts parts)
    : options_(std::move(options)),
      parts_(parts),
      metrics_(parts.metrics),
      directory_(options_, parts_),
      encryption_(parts.key_manager, parts.files, directory_),
      receiver_({parts_, directory_, encryption_,
                 [this] { inbox_.run([this] { node_->no_space_for_snapshot(); }); }},
                inbox_,
                {[this]() -> node::Node& { return *node_; },
                 [this](MemberId to, Index index, bool whole) {
                   catch_up_->on_snapshot_sent(to, index, whole);
                 },
                 // Every reconnect reports the removal again; keep the first time.
                 [this] { removed_ = removed_.value_or(parts_.clock.now()); }}),
      random_(options_.seed),
      members_(options_.max_learners),
      database_(make_database()) {}

NativeLog::~NativeLog() {
  stop();
}

// --- The start ---

absl::Status NativeLog::start(backends::LogListener& listener) {
  KEELSON_CHECK(listener_ == nullptr, "a log is started or read once");
  listener_ = &listener;
  const BootstrapPlan plan = plan_bootstrap(options_, parts_.digests);
  std::vector<wal::HeldSegment> held;
  KEELSON_RETURN_IF_ERROR(directory_.open(encode(plan.metadata)));
  KEELSON_RETURN_IF_ERROR(directory_.lock(wal::Wal::Use::kWrite, held));
  Recovery recovery(directory_, options_, parts_, encryption_, *database_);
  if (absl::Status loaded = load_state(recovery, listener); !loaded.ok())
    return recovery.explain(std::move(loaded));
  directory_.remove_leftovers();
  KEELSON_RETURN_IF_ERROR(recovery.finish(directory_));
  // Before anything is answered: what was read is durable when this returns.
  std::unique_ptr<wal::Wal> files;
  base::IoError error = wal::Wal::open(parts_.files, directory_.wal_options(), recovery.log(),
                                       std::move(held), files);
  if (!error.ok()) return error.status();
  directory_.warn_about_unknown_files();
  storage_ = std::make_unique<WalStorage>(std::move(files), recovery.log().state,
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
    error = checkpointer_->save();
  }
  if (!error.ok() && required)
    return base::with_context("cannot write the initial database file", error.status());
  running_ = true;
  checkpointer_->start();
  if (!options_.stepped) thread_ = parts_.threads.start("log", [this] { run(); });
  return absl::OkStatus();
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
  auto values = std::make_shared<values::FileValues>(values::FileValuesParts{
      parts_.clock, metrics_.value_read_seconds, options_.min_evicted_value_bytes, request});
  return std::make_shared<Database>(Database{std::move(values), nullptr});
}

void NativeLog::make_checkpointer(const Recovery& recovery) {
  const auto fatal = [this](std::string why) {
    inbox_.run([this, why = std::move(why)] { on_fatal_error(why); });
  };
  database_writer_ = std::make_unique<DatabaseWriter>(
      DatabaseWriterParts{options_, parts_, metrics_, directory_, encryption_, *listener_, fatal},
      database_, recovery.checkpoint_index(), recovery.checkpoint_bytes());
  CheckpointParts parts{
      options_, parts_, directory_, encryption_, *database_writer_, storage_->files(), {},
      {},       {},     {},         {}};
  parts.saved = [this](wal::SnapshotRecord record) {
    inbox_.run([this, record = std::move(record)]() mutable { saved_ = std::move(record); });
  };
  parts.end_segment = [this] { inbox_.run([this] { end_segment(); }); };
  parts.extend_log = [this](Index until) { inbox_.run([this, until] { extend_log(until); }); };
  parts.applied = [this] { return Index(applied_); };
  parts.has_leader = [this] { return leader_ != 0; };
  checkpointer_ =
      std::make_unique<Checkpointer>(std::move(parts), recovery.bytes_after_checkpoint());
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

// --- What is asked for ---

void NativeLog::append(std::vector<backends::Proposal> proposals) {
  std::vector<node::Proposal> out;
  out.reserve(proposals.size());
  for (backends::Proposal& proposal : proposals) {
    node::Proposal one{proposal.id, core::EntryType::kNormal, std::move(proposal.data),
                       proposal.only_in};
    if (proposal.change == nullptr && one.only_in == Term()) [[likely]] {
      out.push_back(std::move(one));
    } else if (proposal.change == nullptr) {
      inbox_.run([this, one = std::move(one)]() mutable { node_->propose(std::move(one)); });
    } else {
      inbox_.run([this, id = proposal.id, change = proposal.change] { propose(id, *change); });
    }
  }
  if (!out.empty()) inbox_.propose(std::move(out));
}

void NativeLog::read_barrier(base::Done<backends::BarrierReply> done) {
  if (sole_writer()) return std::move(done)({model::Error::kNone, Index(applied_)});
  if (inbox_.reads_full()) return std::move(done)({model::Error::kTimeout, {}});
  inbox_.read([this, done = std::move(done)](std::optional<Index> index) mutable {
    if (index) return std::move(done)({model::Error::kNone, *index});
    std::move(done)({node_->suspended() ? model::Error::kNoLeader : model::Error::kTimeout, {}});
  });
}

void NativeLog::move_leadership(MemberId to, base::Done<model::Error> done) {
  inbox_.run([this, to, done = std::move(done)]() mutable { transfer(to, std::move(done)); });
}

backends::LogStatus NativeLog::status() {
  backends::LogStatus out;
  out.committed = Index(commit_);
  out.last = std::max(out.committed, Index(last_));
  out.term = Term(term_);
  out.leader = MemberId(leader_);
  out.disk_full = disk_full_;
  if (running_) {
    out.db_size = static_cast<int64_t>(database_writer_->saved_bytes());
    out.unsaved_since = checkpointer_->unsaved_since();
  }
  out.db_size_in_use = out.db_size;
  return out;
}

void NativeLog::reclaim(base::Done<model::Error> done) {
  if (!running_) return std::move(done)(model::Error::kStopped);
  checkpointer_->reclaim(std::move(done));
}

void NativeLog::stop() {
  if (!running_.exchange(false)) return;
  checkpointer_->stop();
  // What was appended before is still made durable, and sent. Others say no more, or there would be
  // no end of it.
  receiver_.close();
  inbox_.close();
  thread_.reset();
  while (options_.stepped && wait_and_turn(base::Duration::zero())) {
  }
  catch_up_->stop();
  network_.reset();
  storage_->flush_hard_state(true);
  node_->stop();
  if (options_.keep_database_current) save_last_checkpoint();
}

// The commit index becomes durable first, so that the file is never ahead of the log.
void NativeLog::save_last_checkpoint() {
  if (!storage_->sync()) return;
  checkpointer_->save_at_stop(Index(commit_));
  (void)wait_and_turn(base::Duration::zero());  // writes the snapshot record
}

// --- The log thread ---

void NativeLog::run() {
  std::optional<base::Duration> at_most;
  do {
    const std::optional<base::MonotonicTime> at = node_->next_wakeup();
    at_most.reset();
    if (at) at_most = std::max(base::Duration::zero(), *at - parts_.clock.now());
  } while (wait_and_turn(at_most));
}

bool NativeLog::wait_and_turn(std::optional<base::Duration> at_most) {
  if (!inbox_.wait(work_, at_most)) return false;
  turn(work_);
  return true;
}

const core::Raft& NativeLog::raft() const {
  KEELSON_CHECK(options_.stepped && node_ != nullptr, "Raft belongs to the log thread");
  return node_->raft();
}

std::optional<base::MonotonicTime> NativeLog::step() {
  KEELSON_CHECK(options_.stepped && node_ != nullptr, "step() needs a started log without threads");
  (void)wait_and_turn(base::Duration::zero());
  catch_up_->step();
  checkpointer_->step();
  return inbox_.empty() ? node_->next_wakeup() : parts_.clock.now();
}

void NativeLog::turn(node::Inputs& work) {
  catch_up_->add_work(work);
  node_->process(work);
  if (catch_up_->update_retention()) checkpointer_->released();
  storage_->sync_late();
  last_.store(node_->raft().log().last().index.value(), std::memory_order_relaxed);
  note_alone();
  check_deadlines();
  if (!node_->is_only_member()) storage_->flush_hard_state(false);
  if (storage_->failed()) return;
  report_disk_space();
  if (saved_ && storage_->record_checkpoint(*saved_)) {
    saved_.reset();
    checkpointer_->released();
  }
  checkpointer_->log_grew(storage_->take_written());
}

void NativeLog::report_disk_space() {
  const bool full = node_->disk_full();
  if (full == disk_full_.load(std::memory_order_relaxed)) [[likely]]
    return;
  disk_full_ = full;
  metrics_.disk_full.set(full ? 1 : 0);
  if (full) {
    KEELSON_LOG(parts_.logger, kError,
                "the disk is full; this member rejects writes until space is freed",
                {"data-dir", options_.data_dir}, {"wal-dir", directory_.log()});
  } else {
    KEELSON_LOG(parts_.logger, kInfo, "resuming after a full disk");
  }
}

// What others have acknowledged is committed here by now, and reads have to see it.
void NativeLog::note_alone() {
  const bool alone = node_->is_only_member();
  if (alone == (alone_since_.load(std::memory_order_relaxed) != UINT64_MAX)) return;
  alone_since_ = alone ? commit_.load() : UINT64_MAX;
}

void NativeLog::propose(backends::ProposalId id, const model::MembershipChange& change) {
  const bool own =
      change.kind == model::MembershipChange::Kind::kUpdate && change.member == metadata_.member;
  // Without a voter no member could go on, now or after a restart.
  const bool last =
      change.kind == model::MembershipChange::Kind::kRemove && members_.sole_voter(change.member);
  if (last || (!own && network_ == nullptr)) return on_proposals_failed({{id}, {}});
  core::ConfChange out = encode_change(change);
  out.id = change_id_++;
  node::Proposal proposal{id, core::EntryType::kConfChange, {}, {}};
  core::encode(out, proposal.data);
  node_->propose(std::move(proposal));
}

// The empty entry lets a checkpoint lie behind all that the segments before hold.
void NativeLog::end_segment() {
  // Raft's log may be ahead of the WAL here, and without disk space no segment is started.
  const Index first = storage_->files().next_index();
  if (!storage_->begin_segment() || storage_->files().segment_start() != first) return;
  encryption_.on_segment_started(first);
  node_->propose({});
}

// More than one entry is missing if a new leader has replaced the end of this member's log.
void NativeLog::extend_log(Index until) {
  constexpr uint64_t kMaxEntries = 1024;
  const Index last = node_->raft().log().last().index;
  if (last >= until) return;
  inbox_.propose(std::vector<node::Proposal>(std::min(until.value() - last.value(), kMaxEntries)));
}

bool NativeLog::accept_conf_change(const core::Entry& entry, core::ConfChange& change) {
  MemberChange& taken = changes_.emplace_back();
  if (const absl::Status status = members_.apply(entry, taken); !status.ok()) {
    on_fatal_error(base::error_text(status));
    return false;
  }
  change = taken.raw;
  if (!taken.accepted) return false;
  // Before another member can acknowledge anything.
  if (members_.roster().members.size() > 1) alone_since_ = UINT64_MAX;
  update_peer(change.node);
  if (members_.roster().removed.contains(metadata_.member)) removed_ = parts_.clock.now();
  return true;
}

void NativeLog::on_committed(std::span<const node::Committed> entries) {
  KEELSON_CHECK(!entries.empty() && entries.front().entry->index > Index(commit_),
                "a committed entry is delivered once");
  committed_.clear();
  size_t change = 0;
  for (const node::Committed& each : entries) {
    const bool changes = each.entry->type != core::EntryType::kNormal;
    committed_.push_back(log_entry(*each.entry, changes ? &changes_[change++].change : nullptr));
    committed_.back().proposal = each.proposal;
  }
  KEELSON_CHECK(change == changes_.size(), "each configuration change was decoded once");
  commit_.store(committed_.back().index.value(), std::memory_order_relaxed);
  listener_->on_committed(committed_);
  changes_.clear();
}

void NativeLog::on_proposals_failed(const node::FailedProposals& proposals) {
  if (!proposals.refused.empty()) {
    listener_->on_failed(proposals.refused, backends::AppendFailure::kRefused);
  }
  if (!proposals.unknown.empty()) {
    listener_->on_failed(proposals.unknown, backends::AppendFailure::kUnknown);
  }
}

void NativeLog::on_leadership(MemberId leader, Term term) {
  const MemberId before(leader_.exchange(leader.value()));
  term_ = term.value();
  const bool leads = leader == metadata_.member;
  if (leads) {
    KEELSON_LOG(
        parts_.logger, kInfo,
        base::hex_id(leader.value()) + " became leader at term " + std::to_string(term.value()));
  }
  if (leader != before) {
    KEELSON_LOG(parts_.logger, kInfo, change_of_leader(metadata_.member, before, leader, term));
  }
  listener_->on_leadership({leader, leads, term});
}

void NativeLog::on_fatal_error(const std::string& why) {
  if (why.empty()) return;  // WalStorage has reported the failure
  KEELSON_LOG(parts_.logger, kFatal, "stopping this member after a fatal error", {"error", why});
  if (!options_.fatal) std::_Exit(1);
  options_.fatal(why);
}

}  // namespace keelson::native
