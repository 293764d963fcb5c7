#include "backends/native/native_log.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/base/status.h"
#include "backends/native/entries/conf_change_json.h"
#include "raft/core/codec.h"

namespace keelson::native {

namespace {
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

int64_t bytes_of(const std::vector<node::Proposal>& proposals) {
  int64_t bytes = 0;
  for (const node::Proposal& each : proposals) bytes += std::ssize(each.data);
  return bytes;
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
                 [this] { removed_ = removed_.value_or(parts_.clock.now()); },
                 [this](MemberId to, Index at_least) { return send_state(to, at_least); },
                 [this] { return disk_report(); }}),
      random_(options_.seed),
      members_(options_.max_learners),
      database_(make_database()) {}

NativeLog::~NativeLog() {
  stop();
}

// --- What is asked for ---

void NativeLog::append(std::vector<backends::Proposal> proposals) {
  if (running_ && paused()) [[unlikely]] {
    node::FailedProposals failed;
    for (const backends::Proposal& proposal : proposals) failed.refused.push_back(proposal.id);
    return inbox_.run([this, failed = std::move(failed)] { on_proposals_failed(failed); });
  }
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
  if (out.empty()) return;
  disk_.add_queued(bytes_of(out));
  inbox_.propose(std::move(out));
}

void NativeLog::read_barrier(base::Done<backends::BarrierReply> done) {
  if (sole_writer()) return std::move(done)({model::Error::kNone, Index(applied_)});
  if (running_ && paused()) return std::move(done)({model::Error::kNoLeader, {}});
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
    out.disk_room = disk_.left();
    out.unsynced_for = unsynced_for();
    out.unsynced_entries = unsynced_;
    out.disk_stalled = disk_stalled();
  }
  out.db_size_in_use = out.db_size;
  return out;
}

base::Duration NativeLog::unsynced_for() const {
  const std::optional<base::MonotonicTime> since = wal_->busy_since();
  return since ? parts_.clock.now() - *since : base::Duration::zero();
}

// A short election timeout speaks of the network, and not of the disk.
bool NativeLog::disk_stalled() const {
  return unsynced_for() >=
         3 * std::max<base::Duration>(options_.election_timeout, std::chrono::seconds(1));
}

void NativeLog::reclaim(base::Done<model::Error> done) {
  if (!running_) return std::move(done)(model::Error::kStopped);
  checkpointer_->defragment(std::move(done));
}

void NativeLog::stop() {
  if (!running_.exchange(false)) return;
  saved_index_.stop_waiting();
  checkpointer_->stop();
  // What was appended before is still made durable, and sent. Others say no more, or there would be
  // no end of it.
  receiver_.close();
  inbox_.close();
  thread_.reset();
  while (options_.stepped && wait_and_turn(base::Duration::zero())) {
  }
  wal_->stop();
  turn(work_);  // for what the last saves have committed
  catch_up_->stop();
  network_.reset();
  wal_->flush_hard_state(true);
  node_->stop();
  if (options_.keep_database_current && !paused()) save_last_checkpoint();
}

// The commit index becomes durable first, so that the file is never ahead of the log.
void NativeLog::save_last_checkpoint() {
  if (!storage_->sync().ok()) return;
  checkpointer_->save_at_stop(Index(commit_));
  (void)wait_and_turn(base::Duration::zero());  // writes the snapshot record
}

void NativeLog::on_checkpoint(wal::SnapshotRecord record) {
  inbox_.run([this, record = std::move(record)]() mutable { saved_ = std::move(record); });
}

void NativeLog::on_no_room() {
  inbox_.run([this] {
    wal_->run([this] {
      if (storage_->free_space()) checkpointer_->released();
    });
  });
}

// On a full disk the node asks for room on every tick, which also retries the record.
void NativeLog::on_written() {
  if (storage_->failed()) return;
  if (unrecorded_ && !WalStorage::is_full(storage_->record_checkpoint(*unrecorded_))) {
    unrecorded_.reset();
    checkpointer_->released();
  }
  checkpointer_->log_grew(storage_->take_written(),
                          Index(storage_->files().next_index().value() - 1));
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
  (void)wait_and_turn(base::Duration::zero());
  while (step_wal()) {
  }
  const std::optional<base::MonotonicTime> next = step_without_wal();
  return wal_->busy_since() ? parts_.clock.now() : next;
}

std::optional<base::MonotonicTime> NativeLog::step_without_wal() {
  KEELSON_CHECK(options_.stepped && node_ != nullptr, "step() needs a started log without threads");
  (void)wait_and_turn(base::Duration::zero());
  catch_up_->step();
  const bool more = checkpointer_->step();
  return !more && inbox_.empty() ? node_->next_wakeup() : parts_.clock.now();
}

void NativeLog::turn(node::Inputs& work) {
  // Nothing commits without the only member's disk, and a repair reads entries back from the WAL.
  wal_->set_blocking(!running_ || paused() || node_->is_only_member());
  catch_up_->add_work(work);
  if (running_ && handover_ != nullptr && handover_->due())
    work.tasks.emplace_back([this] { handover_->step(); });
  if (repair_ != nullptr && repair_->active()) work.tasks.emplace_back([this] { step_repair(); });
  const int64_t queued = bytes_of(work.proposals) + static_cast<int64_t>(node_->queued_bytes());
  node_->process(work);
  disk_.add_queued(static_cast<int64_t>(node_->queued_bytes()) - queued);
  catch_up_->update_retention();
  if (KEELSON_INJECTED(options_.acknowledge_before_sync) &&
      node_->raft().log().last().index != Index(last_))
    wal_->run([this] { (void)storage_->sync(); });
  publish_progress();
  note_alone();
  check_deadlines();
  if (!node_->is_only_member()) wal_->flush_hard_state(false);
  if (storage_->failed()) return;
  report_disk_space();
  // After update_retention(), or it could release what a snapshot of this turn needs.
  if (saved_)
    wal_->run([this, record = std::exchange(saved_, std::nullopt)] { unrecorded_ = record; });
}

void NativeLog::publish_progress() {
  const core::Raft& raft = node_->raft();
  const uint64_t last = raft.log().last().index.value();
  last_.store(last, std::memory_order_relaxed);
  unsynced_.store(last - std::max(raft.saved_index(), raft.log().before().index).value(),
                  std::memory_order_relaxed);
  saved_index_.advance(core::durable_commit(raft));
}

void NativeLog::report_disk_space() {
  quorum_space_.update(disk_.tight(), parts_.clock.now(), members_.roster(), metadata_.member,
                       network_.get());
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
  if (ending_segment_.exchange(true)) return;  // the request is repeated while the disk is slow
  wal_->run([this] {
    // Raft's log may be ahead of the WAL here, and without disk space no segment is started.
    const Index first = storage_->files().next_index();
    if (storage_->begin_segment().ok() && storage_->files().segment_start() == first) {
      encryption_.on_segment_started(first);
      inbox_.propose(std::vector<node::Proposal>(1));
    }
    ending_segment_ = false;
  });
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
  remember_peers();
  if (members_.roster().removed.contains(metadata_.member)) removed_ = parts_.clock.now();
  return true;
}

void NativeLog::on_committed(std::span<const node::Committed> entries) {
  KEELSON_CHECK(!entries.empty() && entries.front().entry->index > Index(commit_),
                "a committed entry is delivered once");
  commit_.store(entries.back().entry->index.value(), std::memory_order_relaxed);
  if (paused()) [[unlikely]] {
    changes_.clear();
    return repair_->withhold(entries);
  }
  committed_.clear();
  size_t change = 0;
  for (const node::Committed& each : entries) {
    const bool changes = each.entry->type != core::EntryType::kNormal;
    committed_.push_back(log_entry(*each.entry, changes ? &changes_[change++].change : nullptr));
    committed_.back().proposal = each.proposal;
  }
  KEELSON_CHECK(change == changes_.size(), "each configuration change was decoded once");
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
  report_leadership();
}

void NativeLog::on_fatal_error(const std::string& why) {
  saved_index_.stop_waiting();
  if (why.empty()) return;  // WalStorage has reported the failure
  KEELSON_LOG(parts_.logger, kFatal, "stopping this member after a fatal error", {"error", why});
  if (!options_.fatal) std::_Exit(1);
  options_.fatal(why);
}

}  // namespace keelson::native
