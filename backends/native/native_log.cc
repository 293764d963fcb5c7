#include "backends/native/native_log.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/conf_change_json.h"
#include "backends/request_ids.h"
#include "raft/core/codec.h"

namespace keelson::native {

namespace {
constexpr char kCannotWrite[] = "the write-ahead log cannot be written";

core::Config raft_config(const NativeOptions& options, MemberId self) {
  core::Config out;
  out.self = self;
  out.append_bytes = options.append_bytes;
  out.mistake = options.mistake;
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
      sealing_(parts.keeper, parts.files, directory_),
      arrivals_({parts_, directory_, sealing_,
                 [this] { inbox_.run([this] { node_->no_space_for_snapshot(); }); }},
                inbox_,
                {[this]() -> node::Node& { return *node_; },
                 [this](MemberId member, bool whole) { on_snapshot_sent(member, whole); },
                 // Each dial of a stream tells it again: the first word counts.
                 [this] { removed_ = removed_.value_or(parts_.clock.now()); }}),
      random_(options_.seed),
      members_(options_.max_learners) {}

NativeLog::~NativeLog() {
  stop();
}

// --- The start ---

std::string NativeLog::start(backends::LogListener& listener) {
  KEELSON_CHECK(listener_ == nullptr, "a log is started or read once");
  listener_ = &listener;
  const Founding founding = found(options_, parts_.digests);
  std::vector<wal::HeldSegment> held;
  std::string wrong = directory_.open(encode(founding.metadata));
  if (wrong.empty()) wrong = directory_.lock(wal::Wal::Use::kWrite, held);
  if (!wrong.empty()) return wrong;
  Recovery recovery(directory_, parts_, sealing_);
  if (wrong = take_in(recovery, listener); !wrong.empty()) return wrong;
  directory_.remove_leftovers();
  if (wrong = recovery.settle(directory_); !wrong.empty()) return wrong;
  // Before anything is answered: what was read is durable when this returns.
  std::unique_ptr<wal::Wal> files;
  base::IoError error = wal::Wal::open(parts_.files, directory_.wal_options(), recovery.log(),
                                       std::move(held), files);
  if (!error.ok()) return error.text();
  directory_.warn_of_strays();
  journal_ = std::make_unique<Journal>(std::move(files), recovery.log().state,
                                       JournalParts{options_, parts_, metrics_, sealing_});
  if (recovery.ahead() && !journal_->restart_behind(*recovery.ahead(), recovery.log().state)) {
    return kCannotWrite;
  }
  make_checkpointer(recovery);
  if (wrong = begin(recovery, founding); !wrong.empty()) return wrong;
  // A log elsewhere may not be there one day: the database file tells that there was one.
  // Otherwise a full disk must not prevent the start, and the schedule tries again.
  const bool required = directory_.log_is_elsewhere();
  if (!recovery.has_checkpoint() && (required || options_.keep_database_current)) {
    error = checkpointer_->save();
  }
  if (!error.ok() && required) return "cannot write a first database file: " + error.text();
  running_ = true;
  checkpointer_->start();
  if (!options_.stepped) thread_ = parts_.threads.start("log", [this] { run(); });
  return "";
}

// What cannot be served leaves the directory as it is, to the byte.
std::string NativeLog::take_in(Recovery& recovery, backends::LogListener& listener) {
  std::string wrong = recovery.read();
  if (wrong.empty()) wrong = base::error_text(recovery.check_membership());
  const bool plain = wrong.empty() && recovery.surely_plain();
  if (wrong.empty() && !plain) wrong = sealing_.start(false);
  if (wrong.empty()) wrong = recovery.hand_out(listener, members_);
  if (wrong.empty()) wrong = listener.refusal();
  if (wrong.empty() && plain) wrong = sealing_.start(false);
  metadata_ = recovery.metadata();
  return wrong;
}

std::string NativeLog::read(backends::LogListener& listener) {
  KEELSON_CHECK(listener_ == nullptr, "a log is started or read once");
  listener_ = &listener;
  Recovery recovery(directory_, parts_, sealing_);
  std::string wrong = directory_.find();
  if (wrong.empty()) wrong = directory_.lock(wal::Wal::Use::kRead, held_);
  if (wrong.empty()) wrong = sealing_.start(true);
  if (wrong.empty()) wrong = recovery.read();
  if (wrong.empty()) wrong = recovery.hand_out(listener, members_);
  return wrong.empty() ? recovery.hand_out_rest(listener, members_) : wrong;
}

void NativeLog::make_checkpointer(const Recovery& recovery) {
  CheckpointParts parts{options_,   parts_, metrics_, directory_, sealing_, journal_->files(),
                        *listener_, {},     {},       {},         {}};
  parts.saved = [this](wal::SnapshotRecord record) {
    inbox_.run([this, record = std::move(record)]() mutable { saved_ = std::move(record); });
  };
  parts.end_segment = [this] { inbox_.run([this] { end_segment(); }); };
  parts.applied = [this] { return Index(applied_); };
  parts.has_leader = [this] { return leader_ != 0; };
  checkpointer_ = std::make_unique<Checkpointer>(std::move(parts), recovery.checkpoint_index(),
                                                 recovery.checkpoint_bytes(),
                                                 recovery.bytes_behind_checkpoint());
}

// A member that is its own quorum leads when this returns.
std::string NativeLog::begin(const Recovery& recovery, const Founding& founding) {
  change_id_ = backends::first_request_id(metadata_.member, parts_.clock.wall());
  core::Restored restored;
  const bool founds = recovery.empty() && founds_it(founding);
  std::string wrong = founds ? bootstrap(founding, restored) : recovery.restore(members_, restored);
  if (wrong.empty() && !founds && options_.force_new_cluster) wrong = leave_others(restored);
  if (!wrong.empty()) return wrong;
  KEELSON_LOG(parts_.logger, kInfo, founds ? "starting local member" : "restarting local member",
              {"local-member-id", base::hex_id(metadata_.member.value())},
              {"cluster-id", base::hex_id(metadata_.cluster.value())},
              {"commit-index", recovery.log().state.commit.value()});
  if (wrong = connect(); !wrong.empty()) return wrong;
  node::NodeOptions options;
  options.raft = raft_config(options_, metadata_.member);
  options.tick = options_.heartbeat;
  options.resume_bytes = options_.segment_bytes / 16;
  options.kept_entries = options_.kept_entries;
  options.kept_bytes = options_.kept_bytes;
  options.raft.flow.bytes = options_.inflight_bytes;
  options.patience = std::chrono::seconds(5) + 2 * options_.election_timeout;
  node_ = std::make_unique<node::Node>(
      options, std::move(restored),
      node::NodeParts{*journal_, *this, network_.get(), parts_.clock, random_});
  if (members_.sole_voter(metadata_.member)) node_->campaign();
  node::Work nothing;
  turn(nothing);
  return journal_->failed() ? kCannotWrite : "";
}

// The members that the flags name are those for which the log was begun. If not, other members have
// this one's first entries.
bool NativeLog::founds_it(const Founding& founding) const {
  const Metadata& now = founding.metadata;
  return !metadata_.joined && !now.joined && now.member == metadata_.member &&
         now.cluster == metadata_.cluster;
}

std::string NativeLog::bootstrap(const Founding& founding, core::Restored& out) {
  out.state = {Term(1), MemberId(), Index()};
  return commit_alone(first_entries(founding), out);
}

// The members that are lost go by entries of the log, as if they had agreed; what they have not
// agreed to goes with them.
std::string NativeLog::leave_others(core::Restored& out) {
  std::vector<core::Entry> entries = entries_that_leave_others(
      members_.roster(), metadata_.member, {out.applied.next(), out.state.term});
  if (entries.empty()) return "";
  KEELSON_LOG(parts_.logger, kWarn, "a new cluster of this member alone",
              {"local-member-id", base::hex_id(metadata_.member.value())},
              {"removed-members", members_.roster().members.size() - 1},
              {"last-index", out.applied.value()});
  return commit_alone(std::move(entries), out);
}

// In place of what the log has behind `out.applied`, and without a vote.
std::string NativeLog::commit_alone(std::vector<core::Entry> entries, core::Restored& out) {
  KEELSON_CHECK(!entries.empty() && node_ == nullptr, "only the start commits without a quorum");
  std::vector<node::Committed> committed;
  for (const core::Entry& entry : entries) {
    core::ConfChange change;
    if (!accepts(entry, change)) return "two of the first members have the same peer URL";
    committed.push_back({&entry, 0});
  }
  const core::Entry& last = entries.back();
  out.state.commit = last.index;
  if (!journal_->save(entries, out.state, true)) return kCannotWrite;
  out.members = core::Members(conf_state(members_.roster()));
  out.before = {last.index, last.term};
  out.applied = last.index;
  out.entries.clear();
  on_committed(committed);
  return "";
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
    out.db_size = static_cast<int64_t>(checkpointer_->saved_bytes());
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
  arrivals_.close();
  inbox_.close();
  thread_.reset();
  while (options_.stepped && wait_and_turn(base::Duration::zero())) {
  }
  network_.reset();
  journal_->keep_commit(true);
  node_->end();
  if (options_.keep_database_current) save_last_checkpoint();
}

// The commit index becomes durable first, so that the file is never ahead of the log.
void NativeLog::save_last_checkpoint() {
  if (!journal_->sync()) return;
  checkpointer_->save_at_stop(Index(commit_));
  (void)wait_and_turn(base::Duration::zero());  // writes the snapshot record
}

// --- The log thread ---

void NativeLog::run() {
  std::optional<base::Duration> at_most;
  do {
    const std::optional<base::MonotonicTime> at = node_->wake_at();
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
  checkpointer_->step();
  return inbox_.empty() ? node_->wake_at() : parts_.clock.now();
}

void NativeLog::turn(node::Work& work) {
  node_->turn(work);
  journal_->sync_late();
  last_.store(node_->raft().log().last().index.value(), std::memory_order_relaxed);
  note_alone();
  pass_time();
  if (!node_->alone()) journal_->keep_commit(false);
  if (journal_->failed()) return;
  report_disk_space();
  if (saved_ && journal_->note_checkpoint(*saved_)) {
    saved_.reset();
    checkpointer_->released();
  }
  checkpointer_->log_grew(journal_->take_written());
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
  const bool alone = node_->alone();
  if (alone == (alone_since_.load(std::memory_order_relaxed) != UINT64_MAX)) return;
  alone_since_ = alone ? commit_.load() : UINT64_MAX;
}

void NativeLog::propose(backends::ProposalId id, const model::MembershipChange& change) {
  const bool own =
      change.kind == model::MembershipChange::Kind::kUpdate && change.member == metadata_.member;
  // Without a voter no member could go on, now or after a restart.
  const bool last =
      change.kind == model::MembershipChange::Kind::kRemove && members_.sole_voter(change.member);
  if (last || (!own && network_ == nullptr)) return on_lost({{id}, {}});
  core::ConfChange out = encode_change(change);
  out.id = change_id_++;
  node::Proposal proposal{id, core::EntryType::kConfChange, {}, {}};
  core::encode(out, proposal.data);
  node_->propose(std::move(proposal));
}

// The empty entry lets a checkpoint lie behind all that the segments before hold.
void NativeLog::end_segment() {
  // Raft's log may be ahead of the WAL here, and without disk space no segment is started.
  const Index first = journal_->files().next_index();
  if (!journal_->begin_segment() || journal_->files().segment_start() != first) return;
  sealing_.begun(first);
  node_->propose({});
}

bool NativeLog::accepts(const core::Entry& entry, core::ConfChange& change) {
  MemberChange& taken = changes_.emplace_back();
  if (const absl::Status status = members_.take(entry, taken); !status.ok()) {
    on_end(base::error_text(status));
    return false;
  }
  change = taken.raw;
  if (!taken.accepted) return false;
  // Before another member can acknowledge anything.
  if (members_.roster().members.size() > 1) alone_since_ = UINT64_MAX;
  tell_network(change.node);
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

void NativeLog::on_lost(const node::Lost& proposals) {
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

void NativeLog::on_end(const std::string& why) {
  if (why.empty()) return;  // the journal has told it
  KEELSON_LOG(parts_.logger, kFatal, "this member cannot go on", {"error", why});
  if (!options_.fatal) std::_Exit(1);
  options_.fatal(why);
}

}  // namespace keelson::native
