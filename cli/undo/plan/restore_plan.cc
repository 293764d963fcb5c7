#include "cli/undo/plan/restore_plan.h"

#include <utility>

#include "api/kubernetes/objects/node_ports.h"
#include "cli/undo/plan/checks.h"
#include "cli/undo/plan/derived.h"
#include "cli/undo/plan/order.h"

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
      if (step.writes_value() && !fits_surroundings(step.key)) step.action = kSkip;
      if (step.writes_value()) checks_.will_write(step.key);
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

  bool is_named(const std::string& key) const { return request_.named.contains(key); }

  // Whether controllers will act on the object. They do not in a store that is being filled.
  bool joins_a_cluster(const std::string& key) const {
    const std::optional<kubernetes::ObjectKey> object = states_.parse(key);
    if (!object || states_.past.at(key).is_plain_data()) return false;
    const kubernetes::ObjectKey system{object->root, kubernetes::kNamespaces, "", "kube-system"};
    return states_.live.contains(system.key());
  }

  Action choose_for_missing(const std::string& key) {
    if (refuses(checks_.check_lock_queue(key))) return kSkip;
    const bool is_left_to_controller =
        joins_a_cluster(key) && !is_named(key) &&
        derivation_of(states_.past, states_.root, key) == Derivation::kMadeAnew;
    return is_left_to_controller ? kSkip : kCreate;
  }

  Action choose_for_live(const std::string& key, const Entry& live) {
    // The old bitmap lacks the ports of newer Services. Those of restored ones are added instead.
    const bool is_port_bitmap = key.ends_with(kubernetes::kNodePortsKey) && !live.is_plain_data();
    if (request_.skip_existing || (is_port_bitmap && !is_named(key))) return kSkip;
    std::optional<Finding> finding = checks_.check_replacement(key);
    // Only its status differs, so there is nothing to miss.
    const bool has_only_run = finding && finding->hazard == Hazard::kHasRun &&
                              has_same_content(states_.past.at(key), live);
    return has_only_run || refuses(std::move(finding)) ? kSkip : kReplace;
  }

  void add_write(const std::string& key) {
    const Entry* live = find_entry(states_.live, key);
    if (live != nullptr && live->digest == states_.past.at(key).digest) {
      ++plan_.unchanged;
    } else {
      plan_.steps.push_back(
          {key, live == nullptr ? choose_for_missing(key) : choose_for_live(key, *live)});
    }
  }

  void add_removal(const std::string& key) {
    const Action action = refuses(checks_.check_removal(key)) ? kSkip : kRemove;
    if (action == kRemove) checks_.will_remove(key);
    plan_.steps.push_back({key, action});
  }

  // Whether Kubernetes would delete the object again, or never show it.
  std::optional<Finding> check_survival(const std::string& key) const {
    if (states_.past.at(key).is_terminating())
      return Finding{Hazard::kTerminating, key, "it was being deleted at that point"};
    const std::optional<Finding> homeless = checks_.check_containers(key);
    return homeless ? homeless : checks_.check_owners(key);
  }

  bool fits_surroundings(const std::string& key) {
    if (refuses(checks_.check_harm(key))) return false;
    std::optional<Finding> doomed = check_survival(key);
    if (doomed && joins_a_cluster(key) && !is_named(key)) {
      const bool is_missed = derivation_of(states_.past, states_.root, key) == Derivation::kNone;
      if (is_missed) plan_.leave_out(*std::move(doomed));
      return false;
    }
    plan_.warn(std::move(doomed));
    return true;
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

bool fails_restore(const Finding& finding) {
  const bool has_moved_on =
      finding.hazard == Hazard::kLeaderLease || finding.hazard == Hazard::kHeld;
  return finding.left_out && !has_moved_on;
}

}  // namespace keelson::undo
