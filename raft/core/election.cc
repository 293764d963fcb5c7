// Leader election: timeouts, votes and CheckQuorum.

#include <algorithm>

#include "api/base/injected_bug.h"
#include "raft/core/raft.h"

namespace keelson::core {

void Raft::enter_term(Term term) {
  term_ = term;
  vote_ = MemberId();
}

void Raft::become_follower(Term term, MemberId leader) {
  if (term != term_) enter_term(term);
  role_ = Follower();
  leader_ = leader;
  reset_randomized_election_timeout();
}

// Thesis 3.4: randomized timeouts make split votes rare.
void Raft::reset_randomized_election_timeout() {
  election_elapsed_ = 0;
  randomized_election_timeout_ =
      config_.election_ticks + static_cast<uint32_t>(random_.below(config_.election_ticks));
}

// Called for each message of the current term that only a leader sends. Returns false, with a fatal
// error, if the term already has a different leader.
bool Raft::accept_leader(MemberId from) {
  if (role() == Role::kLeader || (leader_ != MemberId() && leader_ != from)) {
    fail("two leaders in term " + std::to_string(term_.value()) +
         ": a member lost its saved Raft state and voted twice; check for a data directory that "
         "was wiped or rolled back");
    return false;
  }
  if (role() != Role::kFollower) become_follower(term_, from);
  leader_ = from;
  election_elapsed_ = 0;
  return true;
}

// Thesis 4.2.2: the cluster may need a non-voter as leader while the voters lack some of its
// entries. That applies to a removed member, and to one whose promotion is in its log but not known
// to be committed. It campaigns like a voter, and transfers leadership if it remains a non-voter.
//
// Ordinary learners do not campaign. Nor does a member that has no configuration yet, or that has
// not applied a committed configuration change.
bool Raft::can_campaign() const {
  if (candidacy_ == Candidacy::kNever) return false;
  if (members_.voters().empty() || saved_ < log_.before().index) return false;
  if (!conf_changes_.empty()) return conf_changes_.front() > commit_;
  return members_.is_voter(config_.self) || !members_.contains(config_.self);
}

static std::set<MemberId> grants_in(const std::map<MemberId, bool>& votes) {
  std::set<MemberId> grants;
  for (const auto& [id, granted] : votes) {
    if (granted) grants.insert(id);
  }
  return grants;
}

// A member that cannot campaign still forgets its leader, or it would keep rejecting other
// candidates.
void Raft::campaign() {
  if (role() == Role::kLeader) return;
  std::set<MemberId> votes_of_term;
  if (const Candidate* candidate = std::get_if<Candidate>(&role_)) {
    votes_of_term = candidate->pre_vote ? candidate->earlier_votes : grants_in(candidate->votes);
  }
  become_follower(term_, MemberId());
  if (!can_campaign()) return;
  become_candidate(config_.pre_vote ? CampaignType::kPreElection : CampaignType::kElection);
  if (role() == Role::kPreCandidate)
    std::get<Candidate>(role_).earlier_votes = std::move(votes_of_term);
}

static Message vote_request(bool pre_vote, MemberId to, Term term, Position last) {
  Message request = make_message(pre_vote ? MessageType::kPreVote : MessageType::kVote, to);
  request.term = pre_vote ? term.next() : term;
  request.index = last.index;
  request.log_term = last.term;
  return request;
}

void Raft::become_candidate(CampaignType type) {
  const bool pre_vote = type == CampaignType::kPreElection;
  if (!pre_vote) {
    enter_term(term_.next());
    vote_ = config_.self;
    reset_randomized_election_timeout();
  }
  leader_ = MemberId();
  role_ = Candidate{pre_vote, {}, {}};
  for (MemberId id : members_.voters()) {
    if (id == config_.self) continue;
    Message request = vote_request(pre_vote, id, term_, log_.last());
    if (type == CampaignType::kTransfer) request.context = kTransferContext;
    // A vote counts whenever it arrives in this term, even after a crash, so the log that the
    // request describes must be durable first.
    pre_vote ? send(std::move(request)) : send_after_save(std::move(request));
  }
  // In a real election, report_saved() counts this member's own vote once it is durable.
  if (pre_vote) record_vote(config_.self, true);
}

// Thesis 3.6.1: a leader must have every entry that may be committed.
static bool is_up_to_date(const Message& request, Position last) {
  return request.log_term > last.term ||
         (request.log_term == last.term && request.index >= last.index);
}

void Raft::handle_vote_request(const Message& message) {
  const bool pre_vote = message.type == MessageType::kPreVote;
  const bool can_vote = vote_ == message.from || (vote_ == MemberId() && leader_ == MemberId()) ||
                        (pre_vote && message.term > term_);
  const bool up_to_date = is_up_to_date(message, log_.last()) ||
                          KEELSON_INJECTED(has_bug(InjectedBug::kVoteForShorterLog));
  Message response = make_message(
      pre_vote ? MessageType::kPreVoteResponse : MessageType::kVoteResponse, message.from);
  response.reject = !can_vote || !up_to_date;
  if (!response.reject) response.term = message.term;
  if (is_trial_request(message)) output_.sync = true;  // as a real vote would need
  if (!response.reject && !pre_vote) {
    vote_ = message.from;
    election_elapsed_ = 0;
  }
  send_after_save(std::move(response));
}

void Raft::handle_vote_response(const Message& message) {
  if (!members_.is_voter(message.from)) return;
  const bool pre_vote = message.type == MessageType::kPreVoteResponse;
  switch (role()) {
    case Role::kFollower:
      if (auto& trial = std::get<Follower>(role_).trial; trial && pre_vote) trial->record(message);
      return;
    case Role::kPreCandidate:
      if (message.reject) {
        if (pre_vote) record_vote(message.from, false);
      } else if (!pre_vote) {
        record_late_vote(message.from);
      } else if (message.term == term_.next()) {
        // A grant for this term would begin the next one just before the real vote arrives.
        record_vote(message.from, true);
      }
      return;
    case Role::kCandidate:
      if (!pre_vote) record_vote(message.from, !message.reject);
      return;
    case Role::kLeader:
      return;
  }
}

// A vote waits for the voter's disk. If that is slower than the election timeout, every election
// would time out, although this quorum could commit. So the votes of a term count until it ends.
void Raft::record_late_vote(MemberId from) {
  std::set<MemberId>& votes = std::get<Candidate>(role_).earlier_votes;
  if (!votes.contains(config_.self)) return;  // this member has not stood in this term
  votes.insert(from);
  const auto is_voter = [this](MemberId id) { return members_.is_voter(id); };
  if (static_cast<size_t>(std::ranges::count_if(votes, is_voter)) >= members_.quorum())
    become_leader();
}

static std::pair<size_t, size_t> tally(const Members& members,
                                       const std::map<MemberId, bool>& votes) {
  size_t grants = 0, rejections = 0;
  for (const auto& [id, granted] : votes) {
    if (members.is_voter(id)) ++(granted ? grants : rejections);
  }
  return {grants, rejections};
}

void Raft::record_vote(MemberId from, bool granted) {
  auto& candidate = std::get<Candidate>(role_);
  candidate.votes.emplace(from, granted);
  const auto [grants, rejections] = tally(members_, candidate.votes);
  if (grants >= members_.quorum())
    return candidate.pre_vote ? become_candidate(CampaignType::kElection) : become_leader();
  if (members_.voters().size() - rejections < members_.quorum()) become_follower(term_, MemberId());
}

static std::map<MemberId, Progress> initial_progress(const Members& members, const Config& config,
                                                     Index next) {
  std::map<MemberId, Progress> peers;
  for (const auto* ids : {&members.voters(), &members.learners()}) {
    for (MemberId id : *ids) {
      if (id != config.self) peers.emplace(id, Progress(next, config.flow));
    }
  }
  return peers;
}

void Raft::become_leader() {
  auto& leader = std::get<Leader>(role_ = Leader());
  leader.pending_conf_index = log_.last().index;
  leader.peers = initial_progress(members_, config_, log_.last().index.next());
  leader_ = config_.self;
  reset_randomized_election_timeout();
  // Thesis 3.6.2 and 6.4: an empty entry of this term commits the entries of earlier terms.
  leader.term_start = append_as_leader({Entry()});
}

// Whether a quorum has responded since the last call.
static bool take_active_quorum(const Members& members, MemberId self,
                               std::map<MemberId, Progress>& peers) {
  size_t active_voters = members.is_voter(self) ? 1 : 0;
  for (auto& [id, peer] : peers) {
    if (peer.recently_active() && members.is_voter(id)) ++active_voters;
    peer.clear_active();
  }
  return active_voters >= members.quorum();
}

// CheckQuorum (thesis 6.2): a leader that does not hear from a quorum for an election timeout steps
// down, so that its clients look for another one.
void Raft::tick_leader(Leader& leader) {
  if (election_elapsed_ >= config_.election_ticks) {
    election_elapsed_ = 0;
    if (!take_active_quorum(members_, config_.self, leader.peers))
      return become_follower(term_, MemberId());
    leader.transferee = MemberId();  // abort a transfer that has timed out
  }
  for (auto& [id, peer] : leader.peers) peer.tick();
  broadcast_heartbeat(leader);
  if (!members_.is_voter(config_.self) && leader.transferee == MemberId())
    transfer_leadership(successor(*this));
}

}  // namespace keelson::core
