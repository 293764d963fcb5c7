// The table that decides on a revision bump, row by row.
#include "backends/sql/log/bump_rule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backends/contract/revision_bump.h"

namespace keelson::sql {
namespace {

using backends::kDefaultBump;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr int64_t kSelf = 1, kOther = 2, kThird = 3;

InstanceRow live_row(int64_t id) {
  InstanceRow row;
  row.id = id;
  row.member = 100 + id;
  row.name = "n" + std::to_string(id);
  row.heartbeat_age = 500;
  return row;
}

// This instance and another have served on "old". This one is the first to reach "new".
BumpFacts failover_facts() {
  BumpFacts facts{.last_live = {live_row(kSelf), live_row(kOther)},
                  .now = 5000,
                  .instance = kSelf,
                  .member = 100 + kSelf,
                  .takeover = Takeover{2, 5000},
                  .has_served = true};
  facts.stored.server = "old";
  facts.stored.epoch = 1;
  facts.server.id = "new";
  return facts;
}

// A little later. The record waits for the other instance.
BumpFacts trial_facts() {
  BumpFacts facts = failover_facts();
  facts.stored = decide_bump(facts).record;
  facts.takeover.reset();
  facts.same_server = true;
  facts.now += 100;
  return facts;
}

TEST(BumpRule, AFailoverCallsTheOtherLiveInstances) {
  const BumpDecision decision = decide_bump(failover_facts());
  EXPECT_EQ(decision.reason, "on trial");
  EXPECT_FALSE(decision.bumps());
  EXPECT_THAT(decision.record.witnesses, ElementsAre(kOther));
  EXPECT_EQ(decision.record.due_bump, kDefaultBump);
  EXPECT_EQ(decision.record.server, "new");
  EXPECT_EQ(decision.record.takeover(), (Takeover{2, 5000}));
  EXPECT_EQ(decide_bump(trial_facts()).record, decision.record) << "waiting changes nothing";
}

TEST(BumpRule, NothingIsDueInANewStoreOrOnTheSameServer) {
  BumpFacts first_start = failover_facts(), same = failover_facts();
  first_start.stored = {};
  same.same_server = true;
  for (const BumpFacts& facts : {first_start, same}) {
    const BumpDecision decision = decide_bump(facts);
    EXPECT_EQ(decision.reason, "nothing due");
    EXPECT_EQ(decision.verdict, BumpVerdict::kNoBump);
    EXPECT_EQ(decision.record.epoch, 2);
  }
}

TEST(BumpRule, TheLastConfirmationCancelsTheBump) {
  BumpFacts facts = trial_facts();
  facts.instance = kOther;
  facts.member = 100 + kOther;
  facts.witnesses_late = true;
  const BumpDecision decision = decide_bump(facts);
  EXPECT_EQ(decision.reason, "all confirmed");
  EXPECT_EQ(decision.record.due_bump, 0);
  EXPECT_THAT(decision.record.witnesses, IsEmpty());
}

TEST(BumpRule, AnInstanceThatHasNotServedConfirmsNothing) {
  BumpFacts facts = failover_facts();
  facts.has_served = false;
  facts.member = 0;
  EXPECT_THAT(decide_bump(facts).record.witnesses, ElementsAre(kSelf, kOther));
}

TEST(BumpRule, AHeartbeatAfterTheTakeoverConfirmsOnlyWithinAGroup) {
  BumpFacts facts = trial_facts();
  facts.last_live[1].heartbeat_age = 99;
  EXPECT_EQ(decide_bump(facts).reason, "on trial");
  facts.server.group = "galera";
  EXPECT_EQ(decide_bump(facts).reason, "all confirmed");
  facts.last_live[1].heartbeat_age = 100;
  EXPECT_EQ(decide_bump(facts).reason, "on trial");
}

TEST(BumpRule, ALossOutweighsAllWitnessesAndExceedsLostBumps) {
  BumpFacts facts = failover_facts();
  facts.last_live = {live_row(kSelf)};
  ASSERT_EQ(decide_bump(facts).reason, "all confirmed");
  facts.knows_loss = true;
  facts.bumped = 3 * kDefaultBump;
  const BumpDecision decision = decide_bump(facts);
  EXPECT_EQ(decision.verdict, BumpVerdict::kBumpForLoss);
  EXPECT_EQ(decision.record.due_bump, 4 * kDefaultBump);
}

TEST(BumpRule, NobodyCanConfirmAnotherFileOrAnUnprovenMove) {
  BumpFacts file = failover_facts();
  file.last_live = {live_row(kSelf)};
  BumpFacts again = file;
  file.exclusive = true;
  EXPECT_EQ(decide_bump(file).reason, "another file");
  again.stored.due_bump = 7 * kDefaultBump;
  const BumpDecision decision = decide_bump(again);
  EXPECT_EQ(decision.reason, "moved again");
  EXPECT_EQ(decision.record.due_bump, 7 * kDefaultBump);
  EXPECT_EQ(decision.missing_proof, "not all instances confirmed that none was lost");
}

TEST(BumpRule, AMoveDuringATrialCallsTheWitnessesAgain) {
  BumpFacts facts = failover_facts();
  facts.stored.due_bump = kDefaultBump;
  facts.stored.witnesses = {kThird};
  EXPECT_THAT(decide_bump(facts).record.witnesses, ElementsAre(kOther));
}

TEST(BumpRule, AMoveWithoutInstancesIsBumped) {
  BumpFacts facts = failover_facts();
  facts.last_live.clear();
  const BumpDecision decision = decide_bump(facts);
  EXPECT_EQ(decision.reason, "no witness");
  EXPECT_TRUE(decision.bumps());
  EXPECT_EQ(decision.missing_proof,
            "no instance was running that could confirm that none was lost");
}

TEST(BumpRule, ATrialEndsWhenAWitnessIsLateOrHasRestarted) {
  BumpFacts late = trial_facts(), restarted = trial_facts();
  late.witnesses_late = true;
  late.stored.witnesses.push_back(kThird);
  EXPECT_EQ(decide_bump(late).reason, "witnesses late");
  EXPECT_EQ(decide_bump(late).missing_proof,
            "instance n2 and instance with the ID 3 did not confirm that none was lost");
  restarted.instance = kThird;
  restarted.member = 100 + kOther;
  restarted.has_served = false;
  const BumpDecision decision = decide_bump(restarted);
  EXPECT_EQ(decision.reason, "witness restarted");
  EXPECT_TRUE(decision.bumps());
  EXPECT_EQ(decision.record.due_bump, restarted.stored.due_bump);
}

// decide_bump() checks its own invariants too.
TEST(BumpRule, NoCombinationSettlesAMoveWhileAWitnessIsSilent) {
  for (unsigned bits = 0; bits < 1U << 8; ++bits) {
    const auto bit = [&](unsigned place) { return (bits >> place & 1U) != 0; };
    BumpFacts facts = bit(0) ? failover_facts() : trial_facts();
    facts.exclusive = bit(1);
    facts.has_served = bit(2);
    facts.knows_loss = bit(3);
    facts.witnesses_late = bit(4);
    if (bit(5)) facts.server.group = "galera";
    if (bit(6)) facts.stored.witnesses.clear();
    if (bit(7)) facts.stored.due_bump = 2 * kDefaultBump;
    const BumpDecision decision = decide_bump(facts);
    EXPECT_NE(decision.verdict, BumpVerdict::kNoBump) << bits;
    EXPECT_GE(decision.record.due_bump, kDefaultBump) << bits;
  }
}

}  // namespace
}  // namespace keelson::sql
