// Raft as a function: messages, ticks and proposals go in, and output() says what is to be done.
// There is no disk, network, clock or thread in here; the same inputs give the same outputs.
//
// The rules are those of Ongaro's thesis ("CRaft: Bridging Theory and Practice", 2014), with
// PreVote (9.6) and CheckQuorum (6.2), and where that leaves a choice, those that a member of an
// etcd 3.7 cluster depends on. One file has one part of the protocol:
//
//   raft.cc         terms, and who takes which message
//   election.cc     timeouts, votes, and leaders that step down
//   replication.cc  appends, their answers, heartbeats, what is committed
//   proposals.cc    entries and reads that are asked for, here or by another member
//   snapshots.cc    members that are too far behind for the log
//   membership.cc   changes of the members, and leadership that is handed over
//
// Not thread-safe. What other members say is checked, and nothing that they say breaks a rule here.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "api/base/ids.h"
#include "api/base/random.h"
#include "raft/core/log.h"
#include "raft/core/members.h"
#include "raft/core/message.h"
#include "raft/core/mistake.h"
#include "raft/core/output.h"
#include "raft/core/progress.h"
#include "raft/core/reads.h"

namespace keelson::core {

struct Config {
  MemberId self;
  // A leader says that it is there at every tick; who hears none for this many to twice as many
  // ticks stands for election. All members must have the same. REQUIRES: > 1.
  uint32_t election_ticks = 10;
  bool pre_vote = true;
  uint64_t append_bytes = uint64_t{1} << 20;  // data in one append; one entry may have more
  FlowLimits flow;
  Mistake mistake = Mistake::kNone;
};

// What a member has after a start: from its disk, or for a new cluster the same on all members.
struct Restored {
  HardState state;
  Members members;             // as of `applied`
  Position before;             // `entries` begin behind it
  std::vector<Entry> entries;  // saved. REQUIRES: consecutive; last >= state.commit
  Index applied;               // REQUIRES: before <= applied <= state.commit
};

enum class Role : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

// What became of a proposal.
struct Proposed {
  enum class How : uint8_t {
    kAppended,   // at `first` and what follows; committed, or another entry is in its place then
    kForwarded,  // to the leader, or lost on the way there
    kRefused,    // there is no leader, or it hands over: surely in no log
  } how = How::kRefused;
  Index first;
};

class Raft {
 public:
  // `random` outlives this; election timeouts come from it.
  Raft(const Config& config, Restored restored, base::Random& random);

  // --- inputs ---

  void tick();
  void step(Message message);
  // Stands for election at once: a sole voter at its start need not wait.
  void campaign();
  // Of `entries` only type and data are looked at. A change of members takes the place of nothing
  // but an empty entry if another one is under way.
  Proposed propose(std::vector<Entry> entries);
  // False: there is no leader to ask. Else the id comes back in Output::reads, or, where a message
  // is lost or leadership changes, never. REQUIRES: an id that this member never used before.
  bool read(uint64_t id);
  // The leader hands over as soon as `to` has its whole log, and takes no proposals meanwhile. It
  // gives up after an election timeout. False: not the leader, or `to` is no other voter.
  bool transfer(MemberId to);
  // Becomes a follower that knows no leader. A leader first asks its successor to campaign.
  void resign();

  // --- what the driver has done ---

  void saved(const SaveMark& mark);
  // Committed entries up to here are applied; each change of the members was told before, by the
  // next function.
  void applied(Index index);
  // An entry of type kConfChange was applied: to the members as it says, or (null) refused.
  void change_members(const ConfChange* change);
  // Messages to this member may be lost.
  void unreachable(MemberId member);
  // The snapshot for which a kSnapshot message had asked is at the member, which has the entry
  // `index` with it; or (0) it could not be sent.
  void snapshot_sent(MemberId member, Index index);
  // The entries up to `index` are no longer needed here; who lags behind them gets a snapshot.
  // REQUIRES: applied.
  void compact(Index index);

  Output output();

  // --- how things stand ---

  Term term() const { return term_; }
  MemberId vote() const { return vote_; }
  MemberId leader() const { return leader_; }  // 0: none is known
  Role role() const;
  Index commit() const { return commit_; }
  Index applied_index() const { return applied_; }
  Index saved_index() const { return saved_; }
  const Log& log() const { return log_; }
  const Members& members() const { return members_; }
  const Config& config() const { return config_; }
  // Of another member; null if this one does not lead.
  const Progress* progress(MemberId member) const;
  bool transferring() const;

 private:
  struct Follower {};
  struct Candidate {
    bool pre = false;  // asks whether an election would be won; its term is the old one
    std::map<MemberId, bool> votes;
  };
  struct Leader {
    std::map<MemberId, Progress> peers;
    Index first;        // the entry that began this leadership
    Index last_change;  // no change of the members before everything up to here is applied
    Index given;        // what the disk had been given when the quorum was checked last
    PendingReads reads;
    std::vector<Read> early_reads;  // came before `first` was committed
    MemberId transferee;            // 0: none
  };
  enum class Campaign : uint8_t { kPre, kReal, kTransfer };

  // --- raft.cc ---
  void append(Entry&& entry);
  Index ready_to_apply() const;
  bool newer_term(const Message& message);
  void older_term(const Message& message);
  void dispatch(Message& message);
  void send(Message message);   // at once
  void reply(Message message);  // once everything up to now is saved
  void fail(std::string fault);
  bool planted(Mistake mistake) const { return config_.mistake == mistake; }

  // --- election.cc ---
  void follow(Term term, MemberId leader);
  void enter_term(Term term);
  void wait_anew();
  bool hear_leader(MemberId from);
  bool may_campaign() const;
  void stand(Campaign how);
  void count_vote(MemberId from, bool granted);
  void lead();
  void on_vote(const Message& message);
  void on_vote_reply(const Message& message);
  void leader_tick(Leader& leader);

  // --- replication.cc ---
  void send_heartbeats(Leader& leader);
  void replicate(Leader& leader);
  bool send_append(MemberId to, Progress& peer);
  void count_commit(Leader& leader);
  void commit_to(Index index);
  void on_append(Message& message);
  void take_entries(Message& message);
  void cut(Index last);
  void reply_to_append(Message answer);
  void on_append_reply(const Message& message);
  void on_heartbeat(const Message& message);
  void on_heartbeat_reply(const Message& message);

  // --- proposals.cc ---
  Index append_own(std::vector<Entry> entries);
  void on_propose(Message& message);
  void on_read(Message& message);
  void on_read_reply(const Message& message);
  void begin_read(Leader& leader, Read read);
  void answer_reads(Leader& leader);
  void answer(ConfirmedRead read);

  // --- snapshots.cc ---
  void on_snapshot(Message& message);

  // --- membership.cc ---
  void on_timeout_now(const Message& message);
  void continue_transfer(Leader& leader);

  const Config config_;
  base::Random& random_;

  Term term_;
  MemberId vote_;
  Index commit_;
  Log log_;
  Members members_;
  Index applied_;
  Index saved_;                 // the log is on disk up to here
  Index saved_commit_;          // and so is that this is committed
  std::vector<Index> changes_;  // of the members, in the log and not applied
  uint64_t cuts_ = 0;           // how often something was taken out of the log's end
  // Came while entries that it would take away were still being applied.
  std::optional<Message> early_snapshot_;

  std::variant<Follower, Candidate, Leader> role_;
  MemberId leader_;
  uint32_t elapsed_ = 0;  // ticks since the leader was heard, or the quorum was checked
  uint32_t timeout_ = 0;

  // For the next output().
  Output next_;
  HardState given_state_;
  Index given_;       // entries up to here were given out to be saved
  Index handed_out_;  // likewise to be applied
};

// Of a leader: the other voter that is there and lacks least; 0 if there is none.
MemberId successor(const Raft& raft);

}  // namespace keelson::core
