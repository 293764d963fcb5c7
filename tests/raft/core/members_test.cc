// Who votes, and what a quorum agrees on.

#include "raft/core/members.h"

#include <gtest/gtest.h>

#include <utility>

namespace keelson::core {
namespace {

ConfChange change(ConfChangeType type, uint64_t node) {
  return {std::nullopt, type, MemberId(node), ""};
}

ConfState state(std::vector<uint64_t> voters, std::vector<uint64_t> learners = {}) {
  return {std::move(voters), std::move(learners), {}, {}};
}

// What a quorum of as many voters has reached, each value being one voter's.
uint64_t agreed(const std::vector<uint64_t>& values) {
  std::vector<uint64_t> ids;
  for (uint64_t id = 0; id < values.size(); ++id) ids.push_back(id);
  return Members(state(ids)).quorum_value<uint64_t>([&](MemberId id) {
    return values[id.value()];
  });
}

TEST(Members, AgreeByAMajority) {
  EXPECT_EQ(agreed({7}), 7u);
  EXPECT_EQ(agreed({7, 3}), 3u);
  EXPECT_EQ(agreed({7, 3, 5}), 5u);
  EXPECT_EQ(agreed({7, 3, 5, 9}), 5u);
  EXPECT_EQ(agreed({7, 3, 5, 9, 9}), 7u);
  EXPECT_EQ(agreed({0, 0, 9}), 0u);
}

TEST(Members, ChangeByRaftpbsRules) {
  Members members(state({3, 1}, {2}));
  EXPECT_EQ(members.state().voters, (std::vector<uint64_t>{1, 3}));
  EXPECT_TRUE(members.contains(MemberId(2)));
  EXPECT_FALSE(members.is_voter(MemberId(2)));

  EXPECT_TRUE(members.apply(change(ConfChangeType::kAddNode, 2)));
  EXPECT_EQ(members.state(), state({1, 2, 3}));
  EXPECT_TRUE(members.apply(change(ConfChangeType::kUpdateNode, 9)));
  EXPECT_TRUE(members.apply(change(ConfChangeType::kAddLearnerNode, 1)));
  EXPECT_EQ(members.state(), state({2, 3}, {1}));
  EXPECT_TRUE(members.apply(change(ConfChangeType::kRemoveNode, 3)));
  EXPECT_TRUE(members.sole_voter(MemberId(2)));
  EXPECT_EQ(members.quorum(), 1u);
}

TEST(Members, KeepTheirLastVoter) {
  Members members(state({1}, {2}));
  const Members before = members;
  EXPECT_FALSE(members.apply(change(ConfChangeType::kRemoveNode, 1)));
  EXPECT_FALSE(members.apply(change(ConfChangeType::kAddLearnerNode, 1)));
  EXPECT_EQ(members, before);
}

}  // namespace
}  // namespace keelson::core
