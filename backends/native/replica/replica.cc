#include "backends/native/replica/replica.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <string>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/base/request_timeout.h"
#include "api/base/status.h"
#include "backends/contract/formats/request_ids.h"
#include "backends/native/entries/conf_change_json.h"
#include "raft/core/codec.h"
#include "raft/core/quiet.h"

namespace keelson::native {

namespace {

// As in etcd: how long a removed member keeps running so that its peers learn of the commit.
constexpr base::Duration kRemovalGracePeriod = std::chrono::seconds(1);

node::NodeOptions node_options(const NativeOptions& options, MemberId self) {
  node::NodeOptions out;
  out.raft.self = self;
  out.raft.election_ticks =
      static_cast<uint32_t>(std::max<int64_t>(2, options.election_timeout / options.heartbeat));
  out.raft.pre_vote = options.pre_vote;
  out.raft.append_bytes = options.append_bytes;
  out.raft.flow.bytes = options.inflight_bytes;
  out.raft.injected_bug = options.injected_bug;
  out.tick = options.heartbeat;
  out.request_timeout = base::request_timeout(options.election_timeout);
  out.kept_entries = options.catchup_entries();
  out.kept_bytes = options.kept_bytes;
  out.resume_bytes = options.segment_bytes / 16;
  out.initial_tick_advance = options.initial_tick_advance;
  return out;
}

}  // namespace

Replica::Replica(const ReplicaParts& parts, ReplicaChannel& channel, ReplicaStart start)
    : parts_(parts),
      channel_(channel),
      random_(parts.options.seed),
      members_(std::move(start.members)),
      peers_(parts_, members_, start.network),
      node_(node_options(parts.options, parts.self), std::move(start.raft),
            {parts.wal, *this, start.network, parts.system.clock, random_}),
      catch_up_({parts.options, parts.system, parts.encryption, parts.disk, parts.storage,
                 parts.wal, node_, channel.inbox, parts.directory.log(),
                 [this] { parts_.checkpointer.released(); }}),
      snapshots_(parts_, peers_, node_, catch_up_),
      leadership_(parts_, members_, peers_, node_, channel.inbox),
      repair_({parts.options, parts.system, parts.metrics, parts.directory, parts.encryption,
               parts.database_writer, parts.damage, parts.fetch, node_, start.network, members_,
               parts.listener,
               [this](const core::Snapshot& snapshot, LogMembers& members) {
                 return install_for_repair(snapshot, members);
               },
               [this] { report_leadership(); }}),
      next_change_id_(backends::first_request_id(parts.self, parts.system.clock.wall())) {
  status_.delivered = raft().applied_index();
  if (start.needs_segment) channel_.inbox.run([this] { end_segment(); });
}

// --- Its life ---

void Replica::begin() {
  KEELSON_CHECK(phase_ == Phase::kStarting, "a replica begins once");
  peers_.update_all();
  // While the WAL runs inline: the node takes a new term without waiting to learn whether the disk
  // is full.
  (void)parts_.wal.reserve(0, 0);
  if (members_.sole_voter(parts_.self)) node_.campaign();
  turn();
}

void Replica::drain() {
  KEELSON_CHECK(phase_ == Phase::kServing, "only a replica that has served is drained");
  phase_ = Phase::kStopping;
  // The first also waits for the saves that are under way, and delivers what they commit.
  turn();
  while (turn()) {
  }
  parts_.wal.stop();
  catch_up_.stop();
  peers_.disconnect();
}

void Replica::stop() {
  KEELSON_CHECK(phase_ == Phase::kStopping, "a replica is drained before it stops");
  parts_.wal.flush_hard_state();
  node_.stop();
  if (!parts_.options.keep_database_current || repair_.paused()) return;
  // The commit index becomes durable first, so that the file is never ahead of the log.
  if (!parts_.storage.sync().ok()) return;
  parts_.checkpointer.save_at_stop(status_.delivered);
  turn();  // writes the snapshot record
}

// --- A turn ---

bool Replica::turn() {
  channel_.inbox.take(inputs_);
  const bool had_inputs = !inputs_.empty();
  parts_.wal.set_inline(saves_inline());
  add_periodic_work();
  const Index last_before = raft().log().last().index;
  node_.process(inputs_);
  if (KEELSON_INJECTED(parts_.options.acknowledge_before_sync)) {
    if (raft().log().last().index != last_before)
      parts_.wal.run([this] { (void)parts_.storage.sync(); });
  }
  after_turn();
  if (core::is_quiet_leader(raft()) && !node_.is_only_member())
    channel_.inbox.let_responses_wait(raft().term());
  return had_inputs;
}

std::optional<base::MonotonicTime> Replica::next_wakeup() const {
  const std::optional<base::MonotonicTime> tick = node_.next_wakeup();
  if (tick || !repair_.active()) return tick;
  // The only member does not tick, but its repair has to go on.
  return parts_.system.clock.now() + parts_.options.heartbeat;
}

bool Replica::saves_inline() const {
  if (phase_ != Phase::kServing) return true;  // the caller needs the result
  if (repair_.paused()) return true;           // it reads entries back from the WAL
  // Nothing commits without the only member's disk, so a thread would only add its wake-ups.
  return node_.is_only_member();
}

void Replica::add_periodic_work() {
  catch_up_.add_work(inputs_);
  if (phase_ != Phase::kServing) return;
  leadership_.add_work(inputs_);
  if (repair_.active()) inputs_.tasks.emplace_back([this] { step_repair(); });
}

void Replica::step_repair() {
  if (parts_.storage.failed()) return;
  const absl::Status status = repair_.step(channel_.applied);
  if (status.ok()) return;
  node_.stop();
  on_fatal_error(base::with_context("cannot repair the database file", status));
}

void Replica::after_turn() {
  catch_up_.update_retention();
  update_status();
  parts_.saved_index.advance(core::durable_commit(raft()));
  leadership_.after_turn();
  if (removed_at_ && parts_.system.clock.now() - *removed_at_ >= kRemovalGracePeriod) {
    removed_at_.reset();
    on_fatal_error(
        absl::AbortedError("the member has been permanently removed from the cluster; to rejoin, "
                           "add a new member with an empty data directory"));
  }
  // The only member's commit index is written with its entries.
  if (!node_.is_only_member()) parts_.wal.flush_hard_state_if_due();
  if (parts_.storage.failed()) return;
  report_disk_space();
  if (!checkpoint_) return;
  // After update_retention(), or the record could release what a snapshot of this turn needs.
  parts_.wal.run([this, record = std::exchange(checkpoint_, std::nullopt)] {
    parts_.upkeep.set_checkpoint(record);
  });
}

void Replica::update_status() {
  const core::Log& log = raft().log();
  status_.last = log.last().index;
  const Index synced = std::max(raft().saved_index(), log.before().index);
  KEELSON_CHECK(synced <= status_.last, "the WAL has no entry that Raft lacks");
  status_.unsynced_entries = status_.last.value() - synced.value();
  status_.connected_voters = leadership_.connected_voters();
  if (!node_.is_only_member()) {
    status_.alone_since.reset();
  } else if (!status_.alone_since) {
    // What others have acknowledged is in the log, though perhaps not yet known to be committed.
    status_.alone_since = status_.last;
  }
  publish();
}

void Replica::report_disk_space() {
  parts_.quorum_space.update(parts_.disk.level() >= DiskLevel::kTight, parts_.system.clock.now(),
                             members_.roster(), parts_.self, peers_.network());
  if (node_.disk_full() == status_.disk_full) [[likely]]
    return;
  status_.disk_full = node_.disk_full();
  publish();
  parts_.metrics.disk_full.set(status_.disk_full ? 1 : 0);
  if (status_.disk_full) {
    KEELSON_LOG(parts_.system.logger, kError,
                "the disk is full; this member rejects writes until space is freed",
                {"data-dir", parts_.options.data_dir}, {"wal-dir", parts_.directory.log()});
  } else {
    KEELSON_LOG(parts_.system.logger, kInfo, "resuming after a full disk");
  }
}

// --- Tasks ---

void Replica::propose_change(backends::ProposalId id, const model::MembershipChange& change) {
  using Kind = model::MembershipChange::Kind;
  // Without a voter no member could go on, now or after a restart.
  if (change.kind == Kind::kRemove && members_.sole_voter(change.member)) return refuse({id});
  const bool is_own_update = change.kind == Kind::kUpdate && change.member == parts_.self;
  if (peers_.network() == nullptr && !is_own_update) return refuse({id});
  core::ConfChange encoded = encode_change(change);
  encoded.id = next_change_id_++;
  node::Proposal proposal{id, core::EntryType::kConfChange, {}};
  core::encode(encoded, proposal.data);
  node_.propose(std::move(proposal));
}

void Replica::refuse(std::vector<backends::ProposalId> proposals) {
  on_proposals_failed({.refused = std::move(proposals), .unknown = {}});
}

absl::Status Replica::send_state(MemberId to, Index at_least) {
  if (to == parts_.self || !members_.roster().members.contains(to))
    return absl::NotFoundError("the requester is not a member of this cluster");
  if (phase_ != Phase::kServing) return absl::UnavailableError("this member is not running");
  if (repair_.active()) return absl::UnavailableError("this member is damaged too");
  return snapshots_.send_for_repair(to, at_least, channel_.applied);
}

// Every reconnect reports the removal again, so the first time counts.
void Replica::on_removed() {
  if (!removed_at_) removed_at_ = parts_.system.clock.now();
}

// One of the state before a snapshot may still have been on its way.
void Replica::on_checkpoint(wal::SnapshotRecord record) {
  if (record.index >= installed_) checkpoint_ = std::move(record);
}

void Replica::free_wal_space() {
  parts_.wal.run([this] { parts_.upkeep.free_space(); });
}

// The request is repeated while the disk is slow.
void Replica::end_segment() {
  if (parts_.upkeep.request_segment()) parts_.wal.run([this] { parts_.upkeep.start_segment(); });
}

// More than one entry is missing if a new leader has replaced the end of this member's log.
void Replica::extend_log(Index until) {
  constexpr uint64_t kMaxEntries = 1024;
  const Index last = raft().log().last().index;
  if (last >= until) return;
  const uint64_t missing = until.value() - last.value();
  channel_.inbox.propose(std::vector<node::Proposal>(std::min(missing, kMaxEntries)));
}

// --- The node's calls ---

bool Replica::accept_conf_change(const core::Entry& entry, core::ConfChange& change) {
  MemberChange& taken = changes_.emplace_back();
  if (const absl::Status status = members_.apply(entry, taken); !status.ok()) {
    on_fatal_error(status);
    return false;
  }
  change = taken.raw;
  if (!taken.accepted) return false;
  // Before the network knows of the other member, and so before that can acknowledge anything.
  if (members_.roster().members.size() > 1) status_.alone_since.reset();
  publish();
  peers_.update(change.node);
  if (members_.roster().removed.contains(parts_.self)) removed_at_ = parts_.system.clock.now();
  return true;
}

void Replica::on_committed(std::span<const node::Committed> entries) {
  KEELSON_CHECK(!entries.empty(), "a delivery has entries");
  KEELSON_CHECK(entries.front().entry->index > status_.delivered, "an entry is delivered once");
  // First, so that no status has an applied index beyond its commit index.
  status_.delivered = entries.back().entry->index;
  status_.last = std::max(status_.last, status_.delivered);
  publish();
  if (repair_.paused()) [[unlikely]] {
    changes_.clear();
    return repair_.withhold(entries);
  }
  size_t changes = 0;
  for (const node::Committed& each : entries) {
    const bool is_change = each.entry->type != core::EntryType::kNormal;
    committed_.push_back(log_entry(*each.entry, is_change ? &changes_[changes++].change : nullptr));
    committed_.back().proposal = each.proposal;
  }
  KEELSON_CHECK(changes == changes_.size(), "each configuration change was decoded once");
  parts_.listener.on_committed(committed_);
  committed_.clear();
  changes_.clear();
}

void Replica::on_proposals_failed(const node::FailedProposals& proposals) {
  if (!proposals.refused.empty())
    parts_.listener.on_failed(proposals.refused, backends::AppendFailure::kRefused);
  if (!proposals.unknown.empty())
    parts_.listener.on_failed(proposals.unknown, backends::AppendFailure::kUnknown);
}

bool Replica::is_awaited(node::ProposalId proposal) {
  return parts_.listener.is_awaited(proposal);
}

void Replica::on_leadership(MemberId leader, Term term) {
  log_leadership(parts_, status_.leader, leader, term);
  status_.leader = leader;
  status_.term = term;
  report_leadership();
}

// A paused store sees no leader, so that its clients go to another member.
void Replica::report_leadership() {
  status_.paused = repair_.paused();
  publish();
  const MemberId leader = status_.paused ? MemberId() : status_.leader;
  parts_.listener.on_leadership({leader, leader == parts_.self, status_.term});
}

// Withheld entries are read back from the WAL, so Raft need not keep them.
Index Replica::applied() {
  return repair_.paused() ? status_.delivered : channel_.applied.load(std::memory_order_relaxed);
}

absl::Status Replica::install(const core::Snapshot& snapshot, const core::HardState& state) {
  KEELSON_CHECK(snapshot.index > status_.delivered, "a snapshot never takes the state back");
  const wal::SnapshotRecord record{snapshot.index, snapshot.term, true, snapshot.members};
  KEELSON_RETURN_IF_ERROR(parts_.wal.restart_after(record, state));
  parts_.saved_index.advance(
      snapshot.index);  // a waiting checkpoint would hold on to the old state
  KEELSON_RETURN_IF_ERROR(base::with_context("cannot install the leader's snapshot",
                                             snapshots_.load(snapshot, members_)));
  // The WAL runs inline now. A checkpoint of the old state must not be recorded after the snapshot.
  installed_ = snapshot.index;
  checkpoint_.reset();
  parts_.upkeep.set_checkpoint(std::nullopt);
  status_.delivered = snapshot.index;
  status_.last = std::max(status_.last, status_.delivered);
  status_.alone_since.reset();
  publish();
  repair_.on_snapshot_installed();
  peers_.update_all();
  return absl::OkStatus();
}

absl::Status Replica::install_for_repair(const core::Snapshot& snapshot, LogMembers& members) {
  KEELSON_CHECK(repair_.paused(), "the WAL runs inline, so the storage may be used here");
  // The state's entries must be committed in the WAL before its file replaces the old one.
  parts_.wal.flush_hard_state();
  KEELSON_RETURN_IF_ERROR(parts_.storage.sync());
  return snapshots_.load(snapshot, members);
}

void Replica::on_fatal_error(const absl::Status& cause) {
  parts_.saved_index.close();
  if (parts_.storage.failed()) return;  // WalStorage has reported that on its own thread
  const std::string why = base::error_text(cause);
  KEELSON_LOG(parts_.system.logger, kFatal, "stopping this member after a fatal error",
              {"error", why});
  if (!parts_.options.fatal) std::_Exit(1);
  parts_.options.fatal(why);
}

}  // namespace keelson::native
