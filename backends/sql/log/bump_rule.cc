#include "backends/sql/log/bump_rule.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/case_table.h"
#include "api/base/check.h"

namespace keelson::sql {

namespace {

// What the facts mean for the proof that the server has all writes.
struct Trial {
  bool knows_loss = false;
  bool exclusive = false;
  bool moved = false;         // this instance takes over after a failover or a restore
  bool was_due = false;       // the stored record is not settled
  bool was_unproven = false;  // and it has no witnesses
  bool some_confirmed = false;
  bool witness_restarted = false;
  bool witnesses_late = false;
  std::vector<int64_t> outstanding = {};  // the witnesses that have not confirmed
};

bool none_outstanding(const Trial& trial) {
  return trial.outstanding.empty();
}

constexpr base::Case<Trial, BumpVerdict> kBumpCases[] = {
    // Clients have seen revisions that the server lacks (B1).
    {"lost writes", {&Trial::knows_loss}, BumpVerdict::kBumpForLoss},
    // The record names this server, or none yet.
    {"nothing due",
     {base::unless(&Trial::moved), base::unless(&Trial::was_due)},
     BumpVerdict::kNoBump},
    // No instance outlives the replacement of its file, whatever the rows say.
    {"another file", {&Trial::moved, &Trial::exclusive}, BumpVerdict::kBumpUnprovable},
    // Witnesses of this move know nothing of the earlier one.
    {"moved again", {&Trial::moved, &Trial::was_unproven}, BumpVerdict::kBumpUnprovable},
    // Every acknowledged write was read by one of them.
    {"all confirmed", {&Trial::some_confirmed, none_outstanding}, BumpVerdict::kNoBump},
    // An instance that has stopped may have acknowledged more than the server has.
    {"no witness", {none_outstanding}, BumpVerdict::kBumpUnprovable},
    // This process has taken its place, so it will never confirm.
    {"witness restarted", {&Trial::witness_restarted}, BumpVerdict::kBumpUnconfirmed},
    // Writes have waited long enough.
    {"witnesses late", {&Trial::witnesses_late}, BumpVerdict::kBumpUnconfirmed},
    // They may still be reconnecting.
    {"on trial", {base::otherwise<Trial>}, BumpVerdict::kAwaitWitnesses},
};

std::vector<int64_t> call_witnesses(const BumpFacts& facts, bool moved) {
  if (!moved) return facts.stored.witnesses;
  std::vector<int64_t> witnesses;
  witnesses.reserve(facts.last_live.size());
  for (const InstanceRow& each : facts.last_live) witnesses.push_back(each.id);
  return witnesses;
}

// Removes the witnesses that have confirmed. False if there are none.
bool take_confirmations(const BumpFacts& facts, std::vector<int64_t>& witnesses) {
  const size_t called = witnesses.size();
  // An instance that never saw the old server proves nothing.
  if (facts.has_served) std::erase(witnesses, facts.instance);
  // Within a group of servers, a later heartbeat proves that its instance still has its history.
  if (!facts.server.group.empty()) {
    const Takeover takeover = facts.takeover.value_or(facts.stored.takeover());
    for (const InstanceRow& each : facts.last_live) {
      if (facts.now - each.heartbeat_age > takeover.time) std::erase(witnesses, each.id);
    }
  }
  return witnesses.size() < called;
}

Trial hold_trial(const BumpFacts& facts) {
  const bool record_names_another = !facts.stored.server.empty() && !facts.same_server;
  Trial trial{.knows_loss = facts.knows_loss,
              .exclusive = facts.exclusive,
              .moved = facts.takeover.has_value() && record_names_another,
              .was_due = facts.stored.due_bump != 0,
              .witnesses_late = facts.witnesses_late};
  trial.was_unproven = trial.was_due && facts.stored.witnesses.empty();
  trial.outstanding = call_witnesses(facts, trial.moved);
  trial.some_confirmed = take_confirmations(facts, trial.outstanding);
  trial.witness_restarted = std::ranges::any_of(facts.last_live, [&](const InstanceRow& each) {
    return each.member == facts.member && std::ranges::count(trial.outstanding, each.id) != 0;
  });
  return trial;
}

// A new cause must also exceed the bumps that the server has lost.
int64_t due_amount(const BumpFacts& facts, const Trial& trial) {
  const bool has_new_cause = trial.moved || trial.knows_loss;
  if (!has_new_cause) return facts.stored.due_bump;
  const int64_t lost_bumps = std::max<int64_t>(0, facts.bumped - facts.stored.bumped);
  return std::max(facts.stored.due_bump, lost_bumps + bump_amount(facts.stored, facts.now));
}

std::string describe_unprovable(const BumpFacts& facts) {
  return facts.last_live.empty() ? "no instance was running that could confirm that none was lost"
                                 : "not all instances confirmed that none was lost";
}

std::string describe_unconfirmed(const BumpFacts& facts, const Trial& trial) {
  if (facts.last_live.empty()) return describe_unprovable(facts);
  const auto append_name = [&](std::string* out, int64_t id) {
    const auto row = std::ranges::find(facts.last_live, id, &InstanceRow::id);
    absl::StrAppend(out,
                    row != facts.last_live.end() ? row->name : absl::StrCat("with the ID ", id));
  };
  return absl::StrCat("instance ", absl::StrJoin(trial.outstanding, " and instance ", append_name),
                      " did not confirm that none was lost");
}

void check_decision(const BumpFacts& facts, const Trial& trial, const BumpDecision& decision) {
  const ServerRecord& record = decision.record;
  const bool settled = decision.verdict == BumpVerdict::kNoBump;
  const bool on_trial = decision.verdict == BumpVerdict::kAwaitWitnesses;
  if (facts.knows_loss) KEELSON_CHECK(decision.bumps(), "B1: a known loss is bumped");
  KEELSON_CHECK(settled == (record.due_bump == 0), "B2: only a settled record has no due bump");
  KEELSON_CHECK(on_trial != record.witnesses.empty(), "B2: only a trial has witnesses");
  if (record.due_bump < facts.stored.due_bump) {
    KEELSON_CHECK(settled, "B3: a due bump never shrinks");
    KEELSON_CHECK(trial.some_confirmed, "B3: only a confirmation cancels a bump");
    KEELSON_CHECK(none_outstanding(trial), "B3: every witness has confirmed");
  }
}

}  // namespace

BumpDecision decide_bump(const BumpFacts& facts) {
  const Trial trial = hold_trial(facts);
  const auto& row = base::select_case(kBumpCases, trial);
  BumpDecision decision{.reason = row.name, .verdict = row.outcome, .record = facts.stored};
  ServerRecord& record = decision.record;
  if (facts.takeover) record.take_over(facts.server, *facts.takeover);
  record.due_bump = due_amount(facts, trial);
  record.witnesses.clear();
  switch (decision.verdict) {
    case BumpVerdict::kNoBump:
      record.due_bump = 0;
      break;
    case BumpVerdict::kAwaitWitnesses:
      record.witnesses = trial.outstanding;
      break;
    case BumpVerdict::kBumpForLoss:
      break;
    case BumpVerdict::kBumpUnprovable:
      decision.missing_proof = describe_unprovable(facts);
      break;
    case BumpVerdict::kBumpUnconfirmed:
      decision.missing_proof = describe_unconfirmed(facts, trial);
      break;
  }
  check_decision(facts, trial, decision);
  return decision;
}

}  // namespace keelson::sql
