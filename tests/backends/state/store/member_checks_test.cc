// Which changes of the members may be proposed. The right answers are those of etcd 3.7.4.
#include "backends/state/store/membership/member_checks.h"

#include <gtest/gtest.h>

#include <sstream>

namespace keelson::store {
namespace {

using model::Error;
using Kind = model::MembershipChange::Kind;

constexpr base::MonotonicTime kNow{std::chrono::seconds(100)};

// A cluster as text, seen from member 1: "1 2- 3? 4L 5~". "-" is not heard now, "~" for 5 s only;
// "?" has never started, and "L" is a learner. Marks may follow each other.
struct Seen {
  explicit Seen(const std::string& text) {
    std::istringstream words(text);
    for (std::string word; words >> word;) {
      const MemberId id(static_cast<uint64_t>(word[0] - '0'));
      const auto marked = [&](char mark) { return word.find(mark) != std::string::npos; };
      members.push_back({id, marked('?') ? "" : "m", {}, {}, marked('L')});
      if (id == MemberId(1) || marked('-')) continue;
      view.heard_since[id] = marked('~') ? kNow + std::chrono::seconds(-5) : base::MonotonicTime();
    }
  }
  Error check(Kind kind, uint64_t member) const {
    model::MembershipChange change;
    change.kind = kind;
    change.member = MemberId(member);
    return endangers_quorum({members, view, MemberId(1), kNow}, change);
  }

  std::vector<model::Member> members;
  backends::MembersView view;
};

struct Case {
  const char* cluster;
  Kind kind;
  uint64_t member;
  Error answer;
};

TEST(MemberChecks, AnAdditionLeavesAQuorum) {
  const Case cases[] = {
      {"1", Kind::kAdd, 9, Error::kNone},
      {"1?", Kind::kAdd, 9, Error::kMemberNotEnoughStarted},
      {"1 2L-", Kind::kAdd, 9, Error::kNone},
      {"1 2", Kind::kAdd, 9, Error::kNone},
      {"1 2-", Kind::kAdd, 9, Error::kUnhealthy},
      {"1 2~", Kind::kAdd, 9, Error::kUnhealthy},
      {"1 2?-", Kind::kAdd, 9, Error::kMemberNotEnoughStarted},
      {"1 2 3", Kind::kAdd, 9, Error::kNone},
      {"1 2 3-", Kind::kAdd, 9, Error::kUnhealthy},
      {"1 2 3?", Kind::kAdd, 9, Error::kMemberNotEnoughStarted},
      {"1 2 3 4 5-", Kind::kAdd, 9, Error::kNone},
      {"1 2 3 4- 5-", Kind::kAdd, 9, Error::kUnhealthy},
      {"1", Kind::kAddLearner, 9, Error::kNone},
      {"1?", Kind::kAddLearner, 9, Error::kNone},
      {"1 2?", Kind::kAddLearner, 9, Error::kNone},
      {"1 2?-", Kind::kAddLearner, 9, Error::kUnhealthy},
      {"1 2 3-", Kind::kAddLearner, 9, Error::kUnhealthy},
  };
  for (const Case& each : cases) {
    EXPECT_EQ(Seen(each.cluster).check(each.kind, each.member), each.answer) << each.cluster;
  }
}

TEST(MemberChecks, ARemovalLeavesAQuorum) {
  const Case cases[] = {
      {"1", Kind::kRemove, 1, Error::kMemberNotEnoughStarted},
      {"1", Kind::kRemove, 9, Error::kNone},
      {"1 2", Kind::kRemove, 2, Error::kNone},
      {"1 2-", Kind::kRemove, 2, Error::kNone},
      {"1 2-", Kind::kRemove, 1, Error::kUnhealthy},
      {"1 2?-", Kind::kRemove, 1, Error::kMemberNotEnoughStarted},
      {"1 2 3", Kind::kRemove, 1, Error::kNone},
      {"1 2 3", Kind::kRemove, 3, Error::kNone},
      {"1 2 3-", Kind::kRemove, 3, Error::kNone},
      {"1 2 3-", Kind::kRemove, 2, Error::kUnhealthy},
      {"1 2 3~", Kind::kRemove, 3, Error::kUnhealthy},
      {"1 2 3?-", Kind::kRemove, 3, Error::kNone},
      {"1 2 3?-", Kind::kRemove, 2, Error::kMemberNotEnoughStarted},
      {"1 2- 3L", Kind::kRemove, 3, Error::kNone},
      {"1 2 3 4 5-", Kind::kRemove, 4, Error::kNone},
      {"1 2 3 4- 5-", Kind::kRemove, 3, Error::kUnhealthy},
  };
  for (const Case& each : cases) {
    EXPECT_EQ(Seen(each.cluster).check(each.kind, each.member), each.answer)
        << each.cluster << " without " << each.member;
  }
}

TEST(MemberChecks, APromotionLeavesAQuorumAndAnUpdateChangesNone) {
  const Case cases[] = {
      {"1 2L", Kind::kPromote, 2, Error::kNone},
      {"1 2?- 3L", Kind::kPromote, 3, Error::kNone},
      {"1 2?- 3?- 4L", Kind::kPromote, 4, Error::kMemberNotEnoughStarted},
      {"1 2?- 3?- 4L", Kind::kUpdate, 4, Error::kNone},
  };
  for (const Case& each : cases) {
    EXPECT_EQ(Seen(each.cluster).check(each.kind, each.member), each.answer) << each.cluster;
  }
}

TEST(MemberChecks, ALearnerNeedsNineTenthsOfTheLog) {
  const auto check = [](uint64_t leader, uint64_t learner) {
    backends::MembersView view;
    view.matches = {{MemberId(1), Index(leader)}, {MemberId(2), Index(learner)}};
    return lags_behind(view, MemberId(1), MemberId(2));
  };
  EXPECT_EQ(check(10, 9), Error::kNone);
  EXPECT_EQ(check(10, 8), Error::kLearnerNotReady);
  EXPECT_EQ(check(11, 10), Error::kNone);
  EXPECT_EQ(check(11, 9), Error::kLearnerNotReady);
  EXPECT_EQ(check(25, 23), Error::kNone);
  EXPECT_EQ(check(25, 22), Error::kLearnerNotReady);
  EXPECT_EQ(check(9, 8), Error::kLearnerNotReady);
  EXPECT_EQ(check(UINT64_MAX, UINT64_MAX / 10 * 9), Error::kLearnerNotReady);
  EXPECT_EQ(check(1000, 0), Error::kLearnerNotReady);
  backends::MembersView view;
  view.matches = {{MemberId(1), Index(5)}};
  EXPECT_EQ(lags_behind(view, MemberId(1), MemberId(2)), Error::kMemberNotFound);
}

}  // namespace
}  // namespace keelson::store
