// Timeouts, votes, and leaders that step down.

#include <algorithm>

#include "raft/core/raft.h"

namespace keelson::core {

void Raft::enter_term(Term term) {
  term_ = term;
  vote_ = MemberId();
}

void Raft::follow(Term term, MemberId leader) {
  if (term != term_) enter_term(term);
  role_ = Follower();
  leader_ = leader;
  wait_anew();
}

// Thesis 3.4: timeouts differ, so that one member is mostly first.
void Raft::wait_anew() {
  elapsed_ = 0;
  timeout_ = config_.election_ticks + static_cast<uint32_t>(random_.below(config_.election_ticks));
}

// Any message that only a leader sends, of this term. False: it cannot be one.
bool Raft::hear_leader(MemberId from) {
  if (role() == Role::kLeader || (leader_ != MemberId() && leader_ != from)) {
    fail("two members lead term " + std::to_string(term_.value()) +
         ": one of the members lost what it had saved, and voted twice");
    return false;
  }
  if (role() != Role::kFollower) follow(term_, from);
  leader_ = from;
  elapsed_ = 0;
  return true;
}

// Thesis 4.2.2: who does not vote may be needed all the same, as long as the others lack what it
// has: a member that was removed, or one whose log makes it a voter but not yet surely. It stands
// like a voter, and hands over if it leads for nothing. Not so a mere learner, a member that has
// not its place in the cluster yet, and one that knows of a change and has not applied it.
bool Raft::may_campaign() const {
  if (members_.voters().empty() || saved_ < log_.before().index) return false;
  if (!changes_.empty()) return changes_.front() > commit_;
  return members_.votes(config_.self) || !members_.has(config_.self);
}

// Who may not stand forgets the leader as well, or would go on refusing its vote to others.
void Raft::campaign() {
  if (role() == Role::kLeader) return;
  follow(term_, MemberId());
  if (may_campaign()) stand(config_.pre_vote ? Campaign::kPre : Campaign::kReal);
}

void Raft::stand(Campaign how) {
  const bool pre = how == Campaign::kPre;
  if (!pre) {
    enter_term(term_.next());
    vote_ = config_.self;
    wait_anew();
  }
  leader_ = MemberId();
  role_ = Candidate{pre, {}};
  for (MemberId id : members_.voters()) {
    if (id == config_.self) continue;
    Message ask;
    ask.type = pre ? MessageType::kPreVote : MessageType::kVote;
    ask.to = id;
    ask.term = pre ? term_.next() : term_;
    ask.index = log_.last().index;
    ask.log_term = log_.last().term;
    if (how == Campaign::kTransfer) ask.context = kTransferContext;
    // An answer counts in this term, whenever it comes: after a crash, too, this member must have
    // the log that it asked with.
    pre ? send(std::move(ask)) : reply(std::move(ask));
  }
  // The own vote of a real election counts once it is saved: saved().
  if (pre) count_vote(config_.self, true);
}

void Raft::on_vote(const Message& message) {
  const bool pre = message.type == MessageType::kPreVote;
  const bool free = vote_ == message.from || (vote_ == MemberId() && leader_ == MemberId()) ||
                    (pre && message.term > term_);
  // Thesis 3.6.1: only who has all that may be committed can lead.
  const Position last = log_.last();
  const bool complete = message.log_term > last.term ||
                        (message.log_term == last.term && message.index >= last.index) ||
                        planted(Mistake::kVoteForShorterLog);
  Message answer;
  answer.type = pre ? MessageType::kPreVoteReply : MessageType::kVoteReply;
  answer.to = message.from;
  answer.reject = !free || !complete;
  if (!answer.reject) answer.term = message.term;
  if (!answer.reject && !pre) {
    vote_ = message.from;
    elapsed_ = 0;
  }
  reply(std::move(answer));
}

void Raft::on_vote_reply(const Message& message) {
  const Role asked =
      message.type == MessageType::kPreVoteReply ? Role::kPreCandidate : Role::kCandidate;
  if (role() == asked && members_.votes(message.from)) count_vote(message.from, !message.reject);
}

void Raft::count_vote(MemberId from, bool granted) {
  auto& candidate = std::get<Candidate>(role_);
  candidate.votes.emplace(from, granted);
  size_t yes = 0, no = 0;
  for (MemberId id : members_.voters()) {
    const auto vote = candidate.votes.find(id);
    if (vote != candidate.votes.end()) ++(vote->second ? yes : no);
  }
  if (yes >= members_.quorum()) return candidate.pre ? stand(Campaign::kReal) : lead();
  if (members_.voters().size() - no < members_.quorum()) follow(term_, MemberId());
}

void Raft::lead() {
  Leader leader;
  const Index last = log_.last().index;
  leader.last_change = last;
  for (const auto* ids : {&members_.voters(), &members_.learners()}) {
    for (MemberId id : *ids) {
      if (id != config_.self) leader.peers.emplace(id, Progress(last.next(), config_.flow));
    }
  }
  role_ = std::move(leader);
  leader_ = config_.self;
  wait_anew();
  // Thesis 6.4 and 3.6.2: what earlier leaders left is committed with an entry of this term.
  auto& led = std::get<Leader>(role_);
  led.first = append_own({Entry()});
}

// Thesis 6.2: a leader that hears no quorum for an election timeout steps down, so that its clients
// look for another one. So does one whose disk saved nothing in that time: others may commit, but
// here no answer would come of it.
void Raft::leader_tick(Leader& leader) {
  if (elapsed_ >= config_.election_ticks) {
    elapsed_ = 0;
    const bool hangs = saved_ < leader.given && !members_.sole_voter(config_.self);
    leader.given = given_;
    size_t heard = members_.votes(config_.self) ? 1 : 0;
    for (auto& [id, peer] : leader.peers) {
      if (peer.active() && members_.votes(id)) ++heard;
      peer.forget();
    }
    if (heard < members_.quorum() || hangs) return follow(term_, MemberId());
    leader.transferee = MemberId();  // it had its time
  }
  for (auto& [id, peer] : leader.peers) peer.tick();
  send_heartbeats(leader);
  if (!members_.votes(config_.self) && leader.transferee == MemberId()) transfer(successor(*this));
}

}  // namespace keelson::core
