#include "backends/transfer/undo/plan/restore_plan.h"

#include <utility>

#include "backends/transfer/undo/plan/checks.h"
#include "backends/transfer/undo/plan/order.h"

namespace keelson::undo {
namespace {

class RestorePlanner {
 public:
  RestorePlanner(const States& states, const RestoreRequest& request, Checks& checks)
      : states_(states), request_(request), checks_(checks) {}

  Plan plan() && {
    for (const std::string& key : request_.keys) add_write(key);
    for (const std::string& key : request_.extra) add_removal(key);
    order_steps(states_, checks_.past_ownership(), plan_.steps);
    for (Step& step : plan_.steps) {
      if (step.writes_value()) check_surroundings(step);
    }
    for (const Step& step : plan_.steps) {
      if (step.writes_value()) plan_.warn(checks_.check_claim(step.key));
    }
    return std::move(plan_);
  }

 private:
  using enum Action;

  bool refuses(std::optional<Finding> finding) {
    return plan_.refuses(std::move(finding), request_.named);
  }

  Action choose_action(const std::string& key, const Entry* live) {
    if (live != nullptr) {
      if (request_.skip_existing || refuses(checks_.check_lease(key))) return kSkip;
      std::optional<Finding> finding = checks_.check_replacement(key);
      // Only its status differs, so there is nothing to miss.
      const bool has_only_run = finding && finding->hazard == Hazard::kHasRun &&
                                has_same_content(states_.past.at(key), *live);
      if (has_only_run || refuses(std::move(finding))) return kSkip;
    }
    if (refuses(checks_.check_api_server_key(key))) return kSkip;
    return live == nullptr ? kCreate : kReplace;
  }

  void add_write(const std::string& key) {
    const Entry* live = find_entry(states_.live, key);
    if (live != nullptr && live->digest == states_.past.at(key).digest) {
      ++plan_.unchanged;
    } else {
      plan_.steps.push_back({key, choose_action(key, live)});
    }
  }

  void add_removal(const std::string& key) {
    const Action action = refuses(checks_.check_removal(key)) ? kSkip : kRemove;
    if (action == kRemove) checks_.will_remove(key);
    plan_.steps.push_back({key, action});
  }

  // A restore writes only the selected keys, and so not kube-apiserver's bitmap of node ports.
  std::optional<Finding> check_reservation(const std::string& key) const {
    const Entry &past = states_.past.at(key), *live = find_entry(states_.live, key);
    if (past.object == nullptr || past.object->node_ports.empty()) return std::nullopt;
    const bool has_its_ports = live != nullptr && live->object != nullptr &&
                               live->object->node_ports == past.object->node_ports;
    if (has_its_ports) return std::nullopt;
    return Finding{Hazard::kPortNotReserved, key,
                   "for three minutes, kube-apiserver may give its node port to another Service; "
                   "`keelson undo` prevents that"};
  }

  void check_surroundings(Step& step) {
    const std::optional<Finding> orphan = checks_.check_owners(step.key);
    const bool orphans_live_object = orphan && checks_.changes_owners(step.key);
    if (refuses(checks_.check_volume(step.key)) ||
        refuses(checks_.check_stored_version(step.key)) ||
        refuses(checks_.check_scale_down(step.key)) || (orphans_live_object && refuses(orphan))) {
      step.action = kSkip;
      return;
    }
    if (states_.past.at(step.key).is_terminating())
      plan_.warn(Finding{Hazard::kTerminating, step.key, "it was being deleted at that point"});
    plan_.warn(checks_.check_containers(step.key));
    plan_.warn(orphan);
    plan_.warn(checks_.check_unconfirmed_key(step.key));
    const std::optional<Finding> taken = checks_.check_addresses(step.key);
    plan_.warn(taken ? taken : check_reservation(step.key));
    checks_.will_write(step.key);
  }

  const States& states_;
  const RestoreRequest& request_;
  Checks& checks_;
  Plan plan_;
};

}  // namespace

Plan plan_restore(const States& states, const RestoreRequest& request) {
  for (Checks checks(states, request.named);;) {
    Plan plan = RestorePlanner(states, request, checks).plan();
    if (!checks.protect_unwritten_dependents(plan)) return plan;
  }
}

}  // namespace keelson::undo
