// Raft as a deterministic state machine: messages, ticks and proposals go in, and output() returns
// the work to do. It uses no disk, network, clock or thread.
//
// It follows Ongaro's thesis ("Consensus: Bridging Theory and Practice", 2014), with PreVote (9.6)
// and CheckQuorum (6.2). Where the thesis leaves a choice, it does what etcd 3.7 members expect.
//
//   raft.cc         terms, message dispatch, output
//   election.cc     timeouts, votes, CheckQuorum
//   replication.cc  appends, heartbeats, the commit index
//   proposals.cc    proposals and ReadIndex requests
//   snapshots.cc    snapshots and stored entries for followers that need compacted entries
//   membership.cc   configuration changes and leadership transfer
//   trial.cc        trial elections, which show whether a transfer would succeed
//
// Not thread-safe. Messages from peers are validated and cannot violate a local invariant.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "api/base/ids.h"
#include "api/base/random.h"
#include "raft/core/injected_bug.h"
#include "raft/core/log.h"
#include "raft/core/members.h"
#include "raft/core/message.h"
#include "raft/core/output.h"
#include "raft/core/progress.h"
#include "raft/core/reads.h"
#include "raft/core/trial.h"

namespace keelson::core {

struct Config {
  MemberId self;
  // The leader sends a heartbeat on every tick. A follower campaigns after one to two times this
  // many ticks without one. Must be the same on all members. REQUIRES: > 1.
  uint32_t election_ticks = 10;
  bool pre_vote = true;
  uint64_t append_bytes = uint64_t{1} << 20;  // data per append; a single entry may exceed it
  InFlightLimits flow;
  InjectedBug injected_bug = InjectedBug::kNone;
};

// The state at startup: read from disk or, in a new cluster, identical on all members.
struct RestoredState {
  HardState state;
  Members members;             // as of `applied`
  Position before;             // the position that precedes `entries`
  std::vector<Entry> entries;  // durable. REQUIRES: consecutive; last >= state.commit
  Index applied;               // REQUIRES: before <= applied <= state.commit
};

enum class Role : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

struct ProposeResult {
  enum class Outcome : uint8_t {
    kAppended,   // starting at `first`; will be committed or overwritten
    kForwarded,  // to the leader; may be lost on the way
    kDropped,    // no leader, or leadership is being transferred; certainly in no log
  } outcome = Outcome::kDropped;
  Index first;
};

// Whether a member wants to lead. It votes and appends in any case. Unless this is kUsual, its
// heartbeat responses decline the leadership, so that a leader chooses another successor.
enum class Candidacy : uint8_t {
  kUsual,
  kLastResort,  // it still campaigns
  kNever,
};

class Raft {
 public:
  // `random` randomizes the election timeouts and must outlive this object.
  Raft(const Config& config, RestoredState restored, base::Random& random);

  // --- Inputs ---

  void tick();
  void step(Message message);
  // Starts an election now, so that a sole voter need not wait for a timeout at startup.
  void campaign();
  // Uses only the type and data of `entries`. A configuration change is replaced by an empty entry
  // if another one is pending. See is_term_bound() for `term_bound`.
  ProposeResult propose(std::vector<Entry> entries, bool term_bound = false);
  // Returns false if no leader is known. Otherwise `id` appears in Output::reads, unless a message
  // is lost or the leader changes. REQUIRES: this member has never used `id` before.
  bool read_index(uint64_t id);
  // Transfers leadership once `to` has caught up, dropping proposals meanwhile. Aborts after an
  // election timeout. Returns false unless this member is the leader and `to` is another voter.
  bool transfer_leadership(MemberId to);
  // Becomes a follower that knows no leader. A leader first asks its successor to campaign.
  void step_down();
  // With kNever it steps down first.
  void set_candidacy(Candidacy candidacy);
  // Begins a trial election, or repeats its requests. It changes no term and no vote. Returns false
  // unless this member follows a leader and could campaign. A change of the role ends the trial.
  bool run_trial();
  void end_trial();

  // --- Reports from the driver ---

  void report_saved(const SaveMark& mark);
  // Entries up to `index` are applied. Call apply_conf_change() first for each change among them.
  void report_applied(Index index);
  // A kConfChange entry was applied. `change` is null if the state machine rejected it.
  void apply_conf_change(const ConfChange* change);
  // Messages to `member` may have been lost.
  void report_unreachable(MemberId member);
  // The result of a kSnapshot message: `member` received a snapshot at `index`, or 0 on failure.
  void report_snapshot(MemberId member, Index index);
  // Discards entries up to `index`; followers that need them get a snapshot instead.
  // REQUIRES: `index` is applied and saved.
  void compact_log(Index index);
  // While `after` is set, the driver can read the entries after it from disk. If `member` needs
  // compacted ones among them, it waits for send_stored_entries() instead of getting a snapshot.
  // The setting ends with this member's leadership.
  void set_stored_entries(MemberId member, std::optional<Index> after);
  // Sends `member` the entries of `stored` that it needs next, as far as flow control allows.
  // REQUIRES: `stored` is a committed part of the log.
  void send_stored_entries(MemberId member, const Log& stored);

  Output output();

  // --- Status ---

  Term term() const { return term_; }
  MemberId vote() const { return vote_; }
  MemberId leader() const { return leader_; }  // 0 if unknown
  Role role() const;
  Index commit() const { return commit_; }
  Index applied_index() const { return applied_; }
  Index saved_index() const { return saved_; }
  const HardState& saved_state() const { return saved_state_; }
  // Whether report_saved() would lead to output now. If not, it can wait for the next input.
  bool waits_for_save() const;
  uint32_t election_elapsed() const { return election_elapsed_; }  // in ticks
  bool has_read_or_transfer() const;  // that this leader has not finished
  // Whether propose() would append or forward.
  bool accepts_proposals() const;
  // Whether a quorum without the leader has synced its disks and responded in the current trial.
  bool won_trial() const;
  const Log& log() const { return log_; }
  const Members& members() const { return members_; }
  const Config& config() const { return config_; }
  // Returns null unless this member is the leader and `member` is one of its peers.
  const Progress* progress(MemberId member) const;

 private:
  struct Follower {
    std::optional<Trial> trial;
  };
  struct Candidate {
    bool pre_vote = false;  // in the PreVote phase, before the term is incremented
    std::map<MemberId, bool> votes;
    // In the PreVote phase after an election of this term has timed out: who voted for this member.
    std::set<MemberId> earlier_votes;
  };
  struct Leader {
    std::map<MemberId, Progress> peers;
    Index term_start;          // the first entry of this term
    Index pending_conf_index;  // no configuration change until this index is applied
    PendingReads reads;
    std::vector<ReadIndexRequest> deferred_reads;  // arrived before `term_start` was committed
    MemberId transferee;                           // 0 if none
  };
  enum class CampaignType : uint8_t { kPreElection, kElection, kTransfer };

  // --- raft.cc ---
  void append(Entry&& entry);
  Index max_appliable_index() const;
  bool handle_higher_term(const Message& message);
  void handle_lower_term(const Message& message);
  void dispatch(Message& message);
  void send(Message message);
  void send_after_save(Message message);
  void fail(std::string fatal_error);
  // Use only inside KEELSON_INJECTED().
  bool has_bug(InjectedBug bug) const { return config_.injected_bug == bug; }

  // --- election.cc ---
  void become_follower(Term term, MemberId leader);
  void enter_term(Term term);
  void reset_randomized_election_timeout();
  bool accept_leader(MemberId from);
  bool can_campaign() const;
  void become_candidate(CampaignType type);
  void record_vote(MemberId from, bool granted);
  void record_late_vote(MemberId from);
  void become_leader();
  void handle_vote_request(const Message& message);
  void handle_vote_response(const Message& message);
  void tick_leader(Leader& leader);

  // --- replication.cc ---
  void broadcast_heartbeat(Leader& leader);
  void broadcast_append(Leader& leader);
  bool maybe_send_append(MemberId to, Progress& peer);
  void maybe_commit(Leader& leader);
  void commit_to(Index index);
  void handle_append(Message& message);
  void append_from_leader(Message& message);
  void truncate_after(Index last);
  void repeat_acknowledgement();
  void handle_append_response(const Message& message);
  void handle_heartbeat(const Message& message);
  void handle_heartbeat_response(const Message& message);

  // --- proposals.cc ---
  Index append_as_leader(std::vector<Entry> entries);
  void handle_proposal(Message& message);
  void handle_read_index(Message& message);
  void handle_read_index_response(const Message& message);
  void begin_read(Leader& leader, ReadIndexRequest read);
  void release_confirmed_reads(Leader& leader);
  void respond_to_read(ConfirmedRead read);

  // --- snapshots.cc ---
  void handle_snapshot(Message& message);

  // --- membership.cc ---
  void handle_timeout_now(const Message& message);
  void maybe_send_timeout_now(Leader& leader);

  const Config config_;
  base::Random& random_;

  Term term_;
  MemberId vote_;
  Index commit_;
  Log log_;
  Members members_;
  Index applied_;
  Index saved_;                      // the last durable entry
  HardState saved_state_;            // durable
  Index saving_at_tick_;             // saving_ at the previous tick
  std::vector<Index> conf_changes_;  // in the log but not yet applied
  uint64_t truncations_ = 0;         // how often the log was truncated
  // A snapshot that arrived while entries that it would discard were still being applied.
  std::optional<Message> deferred_snapshot_;

  std::variant<Follower, Candidate, Leader> role_;
  MemberId leader_;
  uint32_t election_elapsed_ = 0;  // ticks since the leader's last message or the last quorum check
  Candidacy candidacy_ = Candidacy::kUsual;
  uint16_t trials_ = 0;  // how many have begun; it may wrap around
  uint32_t randomized_election_timeout_ = 0;

  // State for the next output().
  Output output_;
  HardState prev_hard_state_;
  Index saving_;    // the last entry given to the driver to save
  Index applying_;  // the last entry given to the driver to apply
};

// Returns the active voter, other than the leader, with the highest match index among those that do
// not decline the leadership. Returns 0 if there is none or `raft` is not the leader.
MemberId successor(const Raft& raft);

// The highest index that a quorum has saved, if the leader has saved up to `own`. REQUIRES: `raft`
// is the leader.
Index quorum_match(const Raft& raft, Index own);

// No leader that this member would follow after a crash can contradict the entries up to here.
Index durable_commit(const Raft& raft);

}  // namespace keelson::core
