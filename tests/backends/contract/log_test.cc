// The rules of backends/contract/log.h, to which every log is held.

#include "backends/contract/log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "absl/status/status.h"
#include "tests/backends/contract/places.h"
#include "tests/backends/contract/witness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

using backends::ProposalId;
using model::Error;

struct Candidate {
  const char* name;
  MakePlace make;
};
void PrintTo(const Candidate& one, std::ostream* out) {
  *out << one.name;
}

const Candidate kMemory{"Memory", memory_place}, kInlineMemory{"InlineMemory", inline_memory_place},
    kExample{"Example", example_place}, kNative{"Native", native_place},
    kSqlite{"Sqlite", sqlite_place}, kShared{"Shared", shared_place},
    kHostile{"Hostile", hostile_place},
    kLeaderlessHostile{"LeaderlessHostile", leaderless_hostile_place},
    kFaulty{"Faulty", faulty_place}, kLeaderlessFaulty{"LeaderlessFaulty", leaderless_faulty_place};

// An answer that must come once; a second one ends the test program.
template <class T>
class Answer {
 public:
  base::Done<T> done() {
    return [promise = promise_](T value) { promise->set_value(std::move(value)); };
  }
  bool came(std::chrono::minutes at_most = std::chrono::minutes(0)) {
    return future_.wait_for(at_most) == std::future_status::ready;
  }
  T get() {
    if (came(std::chrono::minutes(2))) return future_.get();
    ADD_FAILURE() << "no answer came";
    return {};
  }

 private:
  std::shared_ptr<std::promise<T>> promise_ = std::make_shared<std::promise<T>>();
  std::future<T> future_ = promise_->get_future();
};

// One life of a log.
class Running {
 public:
  explicit Running(Place& place) : log(place.open()), witness(log->shared_database() != nullptr) {}
  ~Running() { stop(); }

  absl::Status start() { return log->start(witness); }
  void stop() {
    if (std::exchange(stopped_, true)) return;
    log->stop();
    witness.end();
  }
  // In one append().
  std::vector<ProposalId> propose(int count) {
    std::vector<backends::Proposal> proposals;
    std::vector<ProposalId> ids;
    for (int i = 0; i < count; ++i) {
      ids.push_back(++last_id_);
      proposals.push_back({ids.back(), data_of(ids.back())});
    }
    log->append(std::move(proposals));
    return ids;
  }
  // A change of the members, that has come or failed.
  ProposalId settle_change(model::MembershipChange change) {
    const ProposalId id = ++last_id_;
    std::vector<backends::Proposal> one(1);
    one[0].id = id;
    one[0].change = std::make_shared<const model::MembershipChange>(std::move(change));
    log->append(std::move(one));
    EXPECT_TRUE(settle({id}));
    return id;
  }
  // One that has come or failed.
  ProposalId settle_one() {
    const ProposalId id = propose(1)[0];
    EXPECT_TRUE(witness.wait([&](Witness& w) { return w.told(id); }));
    return id;
  }
  // One after the other, until the witness has seen enough.
  template <class Condition>
  bool settle_until(Condition condition) {
    const auto limit = std::chrono::steady_clock::now() + std::chrono::minutes(2);
    while (!witness.look(condition)) {
      if (std::chrono::steady_clock::now() > limit) return false;
      settle_one();
    }
    return true;
  }
  bool settle(const std::vector<ProposalId>& ids) {
    return witness.wait([&](Witness& w) {
      return std::all_of(ids.begin(), ids.end(), [&](ProposalId id) { return w.told(id); });
    });
  }

  const std::shared_ptr<backends::Log> log;
  Witness witness;

 private:
  static inline std::atomic<ProposalId> last_id_{0};
  bool stopped_ = false;
};

class LogTest : public testing::TestWithParam<Candidate> {
 protected:
  const std::unique_ptr<Place> place_ = GetParam().make();
};

std::string name_of(const testing::TestParamInfo<Candidate>& info) {
  return info.param.name;
}

// --- Every log ---

using AnyLog = LogTest;

// That there are no gaps and nothing comes twice is looked at by the witness, as are the data.
TEST_P(AnyLog, HandsOutWhatIsProposedInItsOrderWithItsId) {
  Running life(*place_);
  ASSERT_OK(life.start());
  constexpr int kThreads = 3, kAppends = 30;
  std::vector<ProposalId> proposed[kThreads];
  {
    std::vector<std::jthread> threads;
    for (std::vector<ProposalId>& mine : proposed) {
      threads.emplace_back([&] {
        for (int i = 0; i < kAppends; ++i) {
          for (ProposalId id : life.propose(1 + i % 7)) mine.push_back(id);
        }
      });
    }
  }
  for (const std::vector<ProposalId>& ids : proposed) ASSERT_TRUE(life.settle(ids));
  life.stop();
  EXPECT_TRUE(life.witness.failed().empty());
  for (const std::vector<ProposalId>& ids : proposed) {
    std::vector<ProposalId> came;
    for (ProposalId id : life.witness.order()) {
      if (std::binary_search(ids.begin(), ids.end(), id)) came.push_back(id);
    }
    EXPECT_EQ(came, ids);
  }
}

TEST_P(AnyLog, ABarrierNamesWhatWasAcknowledgedBeforeIt) {
  Running life(*place_);
  ASSERT_OK(life.start());
  for (int i = 0; i < 50; ++i) {
    const ProposalId id = life.settle_one();
    const Index at = life.witness.look([&](Witness& w) { return w.committed().at(id); });
    life.log->on_applied(at);
    Answer<backends::BarrierReply> answer;
    life.log->read_barrier(answer.done());
    if (life.log->sole_writer()) {
      EXPECT_TRUE(answer.came()) << "reads never wait";
    }
    const backends::BarrierReply reply = answer.get();
    EXPECT_EQ(reply.error, Error::kNone);
    EXPECT_GE(reply.index, at);
    if (life.log->sole_writer()) {
      EXPECT_EQ(reply.index, at) << "the one last given to on_applied()";
    }
  }
}

TEST_P(AnyLog, TellsThatItLeads) {
  Running life(*place_);
  ASSERT_OK(life.start());
  ASSERT_TRUE(life.witness.wait([&](Witness& w) {
    const backends::Leadership now = w.leadership();
    return now.is_leader && now.leader == life.log->status().leader && now.term >= w.term();
  }));
  EXPECT_NE(life.log->status().leader, MemberId());
  EXPECT_EQ(life.log->status().leader, life.log->identity().member);
}

TEST_P(AnyLog, ItsStatusMovesWithTheEntries) {
  Running life(*place_);
  ASSERT_OK(life.start());
  backends::LogStatus before = life.log->status();
  for (int i = 0; i < 50; ++i) {
    const ProposalId id = life.settle_one();
    const auto [at, term] =
        life.witness.look([&](Witness& w) { return std::pair(w.committed().at(id), w.term()); });
    const backends::LogStatus now = life.log->status();
    EXPECT_GE(now.last, now.committed);
    EXPECT_GE(now.committed, at);
    EXPECT_GT(now.committed, before.committed);
    EXPECT_GE(now.term, term);
    before = now;
  }
  // Where entries and terms come by themselves the two looks may fall on both sides of one.
  EXPECT_TRUE(life.witness.wait([&](Witness& w) {
    const backends::LogStatus now = life.log->status();
    return now.committed == w.last() && now.term == w.leadership().term;
  }));
}

TEST_P(AnyLog, AnswersEachReclaimOnce) {
  Running life(*place_);
  ASSERT_OK(life.start());
  life.settle_one();
  Answer<Error> first, second, last;
  life.log->storage().reclaim(first.done());
  life.log->storage().reclaim(second.done());
  EXPECT_EQ(first.get(), Error::kNone);
  EXPECT_EQ(second.get(), Error::kNone);
  life.log->storage().reclaim(last.done());
  life.stop();
  EXPECT_TRUE(last.came()) << "before stop() returns";
}

TEST_P(AnyLog, IsOfOneKindForAllItsLife) {
  Running life(*place_);
  const auto kind = [&] {
    return std::pair(life.log->raft_membership(), life.log->shared_database());
  };
  const auto first = kind();
  EXPECT_TRUE(first.first == nullptr || first.second == nullptr);
  ASSERT_OK(life.start());
  life.settle_one();
  EXPECT_EQ(kind(), first);
  life.stop();
  EXPECT_EQ(kind(), first);
}

TEST_P(AnyLog, LeavesNoProposalWithoutAnOutcome) {
  Running life(*place_);
  ASSERT_OK(life.start());
  std::vector<ProposalId> ids = life.propose(100);
  place_->cut_off(true);
  for (ProposalId id : life.propose(100)) ids.push_back(id);
  life.stop();
  for (ProposalId id : ids) EXPECT_TRUE(life.witness.told(id)) << id;
  for (const auto& [id, why] : life.witness.failed()) {
    EXPECT_EQ(why, backends::AppendFailure::kUnknown) << id;
  }
}

// The witness fails the test at any call that comes later.
TEST_P(AnyLog, CallsNobodyAfterItHasStopped) {
  Running life(*place_);
  ASSERT_OK(life.start());
  std::jthread writer([&] {
    for (int late = 0; late < 100;) {
      const ProposalId id = life.propose(1)[0];
      life.witness.wait([&](Witness& w) { return w.ended() || w.told(id); });
      if (life.witness.look([](Witness& w) { return w.ended(); })) ++late;
    }
  });
  EXPECT_TRUE(life.witness.wait([](Witness& w) { return w.committed().size() > 50; }));
  life.stop();
}

INSTANTIATE_TEST_SUITE_P(Contract, AnyLog,
                         testing::Values(kMemory, kInlineMemory, kExample, kNative, kSqlite,
                                         kShared, kHostile, kLeaderlessHostile),
                         name_of);

// --- Logs that last ---

using LastingLog = LogTest;

TEST_P(LastingLog, HasEverythingAgainAfterANewStart) {
  Witness::Rows before;
  backends::Identity identity;
  for (int start = 0; start < 4; ++start) {
    Running life(*place_);
    ASSERT_OK(life.start());
    if (start == 0) identity = life.log->identity();
    EXPECT_NE(life.log->identity().cluster, ClusterId());
    EXPECT_EQ(life.log->identity(), identity);
    EXPECT_EQ(life.witness.look([](Witness& w) { return w.rows(); }), before);
    EXPECT_TRUE(life.witness.look([](Witness& w) { return w.order().empty(); }))
        << "nothing of an earlier life has a proposal's id";
    for (int i = 0; i < 10; ++i) ASSERT_TRUE(life.settle(life.propose(3)));
    life.stop();
    before = life.witness.rows();
    EXPECT_GE(before.size(), 30u * static_cast<size_t>(start + 1));
  }
}

INSTANTIATE_TEST_SUITE_P(Contract, LastingLog,
                         testing::Values(kExample, kNative, kSqlite, kShared, kHostile,
                                         kLeaderlessHostile),
                         name_of);

// --- Logs of one member ---

using SoleMemberLog = LogTest;

TEST_P(SoleMemberLog, CommitsAChangeOfItself) {
  const std::vector<std::string> urls = {"http://moved:2380"};
  for (int start = 0; start < 2; ++start) {
    Running life(*place_);
    ASSERT_OK(life.start());
    const bool lasts = GetParam().name == kNative.name || GetParam().name == kExample.name;
    EXPECT_EQ(life.witness.look([](Witness& w) { return w.members().at(0).peer_urls; }) == urls,
              lasts && start == 1);
    const ProposalId update = life.settle_change(
        {model::MembershipChange::Kind::kUpdate, life.log->identity().member, urls, "", {}});
    life.stop();
    EXPECT_TRUE(life.witness.committed().contains(update));
    ASSERT_EQ(life.witness.members().size(), 1u);
    EXPECT_EQ(life.witness.members()[0].peer_urls, urls);
  }
}

TEST_P(SoleMemberLog, RefusesAChangeThatOthersWouldVoteOn) {
  using Kind = model::MembershipChange::Kind;
  Running life(*place_);
  ASSERT_OK(life.start());
  for (const auto& [kind, member] :
       {std::pair(Kind::kAdd, MemberId(7)), std::pair(Kind::kAddLearner, MemberId(7)),
        std::pair(Kind::kUpdate, MemberId(7)),
        std::pair(Kind::kRemove, life.log->identity().member)}) {
    const ProposalId id = life.settle_change({kind, member, {"http://other:2380"}, "", {}});
    EXPECT_EQ(life.witness.look([&](Witness& w) { return w.failed().at(id); }),
              backends::AppendFailure::kRefused);
  }
}

INSTANTIATE_TEST_SUITE_P(Contract, SoleMemberLog,
                         testing::Values(kMemory, kInlineMemory, kExample, kNative), name_of);

// --- Logs on Raft ---

using RaftLog = LogTest;

TEST_P(RaftLog, MovesLeadershipOnlyToAMember) {
  Running life(*place_);
  ASSERT_OK(life.start());
  Answer<Error> to_itself, to_another;
  life.log->raft_membership()->move_leadership(life.log->identity().member, to_itself.done());
  life.log->raft_membership()->move_leadership(MemberId(7), to_another.done());
  EXPECT_EQ(to_itself.get(), Error::kNone);
  EXPECT_EQ(to_another.get(), Error::kBadLeaderTransferee);
}

INSTANTIATE_TEST_SUITE_P(Contract, RaftLog, testing::Values(kNative), name_of);

// --- Logs that save checkpoints ---

using SavingLog = LogTest;

TEST_P(SavingLog, AsksAgainForACheckpointThatItCouldNotHave) {
  Witness::Rows before;
  {
    Running life(*place_);
    ASSERT_OK(life.start());
    life.witness.withhold(1);
    // SQLite takes one only to measure it, and stop() may interrupt the last.
    ASSERT_TRUE(life.settle_until([](Witness& w) { return w.saved() >= 3; }));
    EXPECT_EQ(life.witness.look([](Witness& w) { return w.withheld(); }), 0);
    life.stop();
    before = life.witness.rows();
  }
  Running again(*place_);
  ASSERT_OK(again.start());
  EXPECT_EQ(again.witness.look([](Witness& w) { return w.installed(); }), 1);
  EXPECT_EQ(again.witness.look([](Witness& w) { return w.rows(); }), before);
}

INSTANTIATE_TEST_SUITE_P(Contract, SavingLog, testing::Values(kNative, kSqlite, kShared), name_of);

// --- Logs that refuse ---

using RefusingLog = LogTest;

// Neither does it come later, nor is it there after a new start.
TEST_P(RefusingLog, NeverCommitsWhatItRefused) {
  std::vector<ProposalId> refused, committed;
  {
    Running life(*place_);
    ASSERT_OK(life.start());
    place_->refuse(true);
    ASSERT_TRUE(life.settle_until([](Witness& w) { return !w.refused().empty(); }));
    place_->refuse(false);
    const size_t before = life.witness.look([](Witness& w) { return w.committed().size(); });
    ASSERT_TRUE(life.settle_until([&](Witness& w) { return w.committed().size() > before; }));
    life.stop();
    refused = life.witness.refused();
    committed = life.witness.order();
  }
  Running again(*place_);
  ASSERT_OK(again.start());
  again.stop();
  for (ProposalId id : committed) EXPECT_TRUE(again.witness.has(id)) << id;
  for (ProposalId id : refused) EXPECT_FALSE(again.witness.has(id)) << id;
}

INSTANTIATE_TEST_SUITE_P(Contract, RefusingLog,
                         testing::Values(kNative, kSqlite, kShared, kFaulty, kLeaderlessFaulty),
                         name_of);

// --- Logs of equal processes ---

using LeaderlessLog = LogTest;

// What is told is looked at by the witness: this process or nobody, in term 1.
TEST_P(LeaderlessLog, TellsThatItMakesProgressAfterEveryGap) {
  Running life(*place_);
  ASSERT_OK(life.start());
  ASSERT_NE(life.log->shared_database(), nullptr);
  for (int gap = 0; gap < 3; ++gap) {
    ASSERT_TRUE(life.witness.wait([](Witness& w) { return w.leadership().is_leader; }));
    place_->cut_off(true);
    ASSERT_TRUE(life.witness.wait([](Witness& w) { return !w.leadership().is_leader; }));
    place_->cut_off(false);
  }
  EXPECT_TRUE(life.witness.wait([](Witness& w) { return w.leadership().is_leader; }));
}

INSTANTIATE_TEST_SUITE_P(Contract, LeaderlessLog, testing::Values(kShared, kLeaderlessFaulty),
                         name_of);

// --- Logs of one process alone ---

using OwnedLog = LogTest;

TEST_P(OwnedLog, IsRefusedToAnotherProcessWithASentence) {
  Running life(*place_);
  ASSERT_OK(life.start());
  EXPECT_THAT(error_message(place_->open_another()), testing::ContainsRegex("another process"));
  life.settle_one();
}

TEST_P(OwnedLog, ReclaimsOnceThereIsAStateToSave) {
  Running life(*place_);
  ASSERT_OK(life.start());
  life.witness.withhold(1);
  life.settle_one();
  Answer<Error> answer;
  life.log->storage().reclaim(answer.done());
  EXPECT_EQ(answer.get(), Error::kNone);
  EXPECT_EQ(life.witness.look([](Witness& w) { return w.withheld(); }), 0);
  EXPECT_GT(life.witness.look([](Witness& w) { return w.saved(); }), 0);
}

INSTANTIATE_TEST_SUITE_P(Contract, OwnedLog, testing::Values(kNative, kSqlite), name_of);

}  // namespace
}  // namespace keelson::tests
