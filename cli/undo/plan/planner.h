// How every plan is made. The rules of a command propose steps. The planner orders them, lets the
// rules judge each write in the state that the writes before it leave, and adds the warnings. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cli/undo/plan/checks.h"
#include "cli/undo/plan/derived.h"
#include "cli/undo/plan/plan.h"

namespace keelson::undo {

// What becomes of a proposed write that does not fit its surroundings.
enum class Misfits : uint8_t {
  kDropped,  // the plan has no step for it
  kListed,   // as a kSkip
};

// The rules of a command derive from this. One object makes one plan.
class Planner {
 public:
  virtual ~Planner() = default;

  // The plan has at most one step for a key, in ascending stages with the removals last. It creates
  // only missing keys, and neither writes nor removes one that a finding says is left out.
  Plan make_plan();

 protected:
  // The references outlive the planner.
  Planner(const States& states, const NamedKeys& named, Misfits misfits)
      : states_(states), named_(named), misfits_(misfits), checks_(states, named) {}

  // The rules. A plan may take several rounds, each of which calls them in this order.
  virtual void propose_steps() = 0;
  virtual bool fits_surroundings(const Step& write) = 0;
  virtual void warn_about(const Step& /*write*/) {}  // all writes are known by then
  virtual void warn_about_others() {}

  // For the rules.
  const States& states() const { return states_; }
  const Checks& checks() const { return checks_; }
  Plan& plan() { return plan_; }
  bool is_named(std::string_view key) const { return named_.contains(key); }
  // Of the past object.
  Derivation derivation(std::string_view key) const;
  void propose(const std::string& key, Action action);
  // Records the finding, if there is one, and returns whether it leaves the write out.
  bool refuses(std::optional<Finding> finding);

 private:
  void plan_once();
  void check_invariants() const;

  const States& states_;
  const NamedKeys& named_;
  const Misfits misfits_;
  Checks checks_;
  Plan plan_;
};

}  // namespace keelson::undo
