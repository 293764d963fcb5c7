#include "cli/undo/plan/undo_plan.h"

#include <algorithm>
#include <utility>

#include "cli/undo/plan/checks.h"
#include "cli/undo/plan/derived.h"
#include "cli/undo/plan/order.h"
#include "cli/undo/plan/undo_scope.h"

namespace keelson::undo {
namespace {

using kubernetes::ObjectKey;

// The namespace kube-system cannot be deleted, so its UID identifies a cluster.
std::optional<Finding> check_cluster(const States& states) {
  const std::string key = ObjectKey{states.root, kubernetes::kNamespaces, "", "kube-system"}.key();
  const Entry *past = find_entry(states.past, key), *live = find_entry(states.live, key);
  const bool is_the_same = past != nullptr && live != nullptr
                               ? compare_identity(*past, *live) != Identity::kOther
                               : past == live;
  if (is_the_same) return std::nullopt;
  return Finding{Hazard::kOtherCluster, key,
                 "it is not the same at that point, which is therefore of another cluster. To copy "
                 "objects from there, use `keelson restore`"};
}

bool have_same_body(const Entry& a, const Entry& b) {
  return a.object != nullptr && b.object != nullptr && a.object->body == b.object->body;
}

class UndoPlanner {
 public:
  UndoPlanner(const States& states, const UndoRequest& request, Checks& checks)
      : states_(states), request_(request), checks_(checks) {}

  Plan plan() && {
    if (refuses(check_cluster(states_))) return std::move(plan_);
    const std::set<std::string_view> scope =
        find_scope(states_, checks_.past_ownership(), request_);
    for (const std::string_view key : scope) consider(std::string(key));
    for (const auto& [key, entry] : states_.live) {
      if (request_.mistake == Mistake::kChange && !states_.past.contains(key))
        consider_removal(key);
    }
    order_steps(states_, checks_.past_ownership(), candidates_);
    for (const Step& step : candidates_) {
      if (step.writes_value()) {
        if (!fits_surroundings(step.key) || refuses(check_confirmed(step))) continue;
        checks_.will_write(step.key);
      }
      plan_.steps.push_back(step);
    }
    add_warnings(scope);
    return std::move(plan_);
  }

 private:
  bool is_named(const std::string& key) const { return request_.named.contains(key); }
  Derivation derivation(const Entries& entries, const std::string& key) const {
    return derivation_of(entries, states_.root, key);
  }

  bool refuses(std::optional<Finding> finding) {
    return plan_.refuses(std::move(finding), request_.named);
  }

  // Call it after all other checks: what they refuse was not shown as a step either.
  std::optional<Finding> check_confirmed(const Step& step) const {
    const bool overwrites = step.action == Action::kReplace || step.action == Action::kRemove;
    if (!overwrites || !request_.confirmed) return std::nullopt;
    const auto shown = request_.confirmed->find(step.key);
    if (shown != request_.confirmed->end() && shown->second == states_.live.at(step.key).create)
      return std::nullopt;
    return Finding{Hazard::kNotConfirmed, step.key, "it changed after the plan was shown"};
  }

  bool is_live_with_its_uid(std::string_view key) const {
    const Entry* live = find_entry(states_.live, key);
    return live != nullptr &&
           compare_identity(*find_entry(states_.past, key), *live) == Identity::kSame;
  }

  // A Job that is named may have been started by hand, and no controller would start it again.
  bool is_made_anew(const std::string& key) const {
    const bool is_named_job = is_named(key) && states_.parse(key)->directory == "jobs";
    return derivation(states_.past, key) == Derivation::kMadeAnew && !is_named_job;
  }

  void consider(const std::string& key) {
    const Entry &past = states_.past.at(key), *live = find_entry(states_.live, key);
    if (refuses(checks_.check_lease(key))) return;
    if (past.is_terminating()) {
      report_earlier_deletion(key, live);
    } else if (live != nullptr && has_same_content(past, *live)) {
      ++plan_.unchanged;
    } else if (is_made_anew(key)) {
      ++plan_.left_to_controllers;
    } else if (live == nullptr) {
      consider_missing(key, past);
    } else if (compare_identity(past, *live) != Identity::kSame) {
      consider_created_again(key);
    } else if (live->is_terminating()) {
      consider_terminating(key, *live->object);
    } else {
      consider_changed(key, *live);
    }
  }

  // Its value at that point would only end in the same deletion.
  void report_earlier_deletion(const std::string& key, const Entry* live) {
    const bool is_back = is_live_with_its_uid(key) && !live->is_terminating();
    const bool is_missed = !is_back && derivation(states_.past, key) == Derivation::kNone;
    if (!is_named(key) && !is_missed) return;
    const std::string remedy = request_.mistake == Mistake::kDeletion
                                   ? "to have it back, first run undo with its name alone"
                                   : "go further back";
    plan_.leave_out({Hazard::kTerminating, key, "it was being deleted then; " + remedy});
  }

  // Unlike the moment before a deletion, a chosen one may be long before the object ended.
  std::optional<Finding> check_second_run(const std::string& key, const Entry& past) const {
    const bool was_unfinished = past.object != nullptr && past.object->is_unfinished &&
                                derivation(states_.past, key) == Derivation::kNone;
    if (request_.mistake != Mistake::kChange || !was_unfinished) return std::nullopt;
    return Finding{Hazard::kHasRun, key, "it may have finished since, and would run again"};
  }

  void consider_missing(const std::string& key, const Entry& past) {
    if (refuses(check_second_run(key, past))) return;
    const bool may_be_terminating = request_.mistake == Mistake::kDeletion && past.is_opaque() &&
                                    states_.parse(key)->is_container();
    if (may_be_terminating) {
      return plan_.leave_out({Hazard::kTerminating, key,
                              "kube-apiserver has encrypted it, which hides when its deletion "
                              "began; pass its --encryption-provider-config, or --to-time"});
    }
    // Its disk went with it. The claim's check reports that.
    const bool was_erased = past.object != nullptr && past.object->binding &&
                            past.object->binding->erased_when_released;
    if (!was_erased || is_named(key)) candidates_.push_back({key, Action::kCreate});
  }

  void consider_created_again(const std::string& key) {
    if (derivation(states_.past, key) != Derivation::kNone && !is_named(key)) {
      ++plan_.left_to_controllers;
    } else if (states_.parse(key)->is_container()) {
      // Naming it asks for its objects. Its old UID would gain nothing.
      plan_.warn(Finding{Hazard::kAnotherObject, key, "it was created again, and stays as it is"});
    } else if (!refuses(check_new_object(key))) {
      candidates_.push_back({key, Action::kReplace});
    }
  }

  std::optional<Finding> check_new_object(const std::string& key) const {
    const auto was_brought_back = [&](std::string_view owner) {
      return is_live_with_its_uid(owner) &&
             find_entry(states_.live, owner)->create != find_entry(states_.past, owner)->create;
    };
    std::optional<Finding> finding = checks_.check_replacement(key);
    if (finding && finding->hazard == Hazard::kAnotherObject &&
        std::ranges::any_of(checks_.past_ownership().owners_of(key), was_brought_back)) {
      finding->hazard = Hazard::kMadeAnew;
      finding->reason += "; its owner came back before it";
    }
    return finding;
  }

  void consider_terminating(const std::string& key, const kubernetes::Object& live) {
    if (!live.node.empty()) {
      return plan_.leave_out(
          {Hazard::kTerminating, key, "its kubelet is stopping it; repeat once it is gone"});
    }
    const bool is_being_erased =
        live.binding && live.binding->released && live.binding->erased_when_released;
    if (!is_being_erased && !refuses(checks_.check_replacement(key)))
      candidates_.push_back({key, Action::kRevive});
  }

  void consider_changed(const std::string& key, const Entry& live) {
    const bool is_set_back =
        request_.mistake == Mistake::kChange && is_named_or_inside(request_, *states_.parse(key));
    const bool returns_to_its_owner = is_named(key) && checks_.changes_owners(key);
    if (!is_set_back && !returns_to_its_owner) return;
    const bool is_derived =
        derivation(states_.past, key) != Derivation::kNone && !live.has_settings();
    if (is_derived && !is_named(key)) {
      ++plan_.left_to_controllers;
      return;
    }
    std::optional<Finding> finding = checks_.check_replacement(key);
    // Its controller manages something outside the cluster, and knows nothing of going back.
    const bool has_finalizer = live.object != nullptr && !live.object->finalizers.empty();
    if (!finding && has_finalizer && !is_named(key))
      finding = {Hazard::kFinalizer, key, "it has the finalizer " + live.object->finalizers[0]};
    if (!refuses(std::move(finding))) candidates_.push_back({key, Action::kReplace});
  }

  bool namespace_is_the_same(const ObjectKey& object) const {
    const std::string key = object.namespace_key();
    return states_.past.contains(key) && is_live_with_its_uid(key);
  }

  void consider_removal(const std::string& key) {
    const ObjectKey object = *states_.parse(key);
    const Entry& live = states_.live.at(key);
    if (!is_named_or_inside(request_, object) || live.is_terminating()) return;
    if (object.is_container()) {
      return plan_.leave_out({Hazard::kContainerIsNew, key,
                              "it did not exist then. Only `kubectl delete` removes it properly"});
    }
    if (!is_named(key)) {
      if (!namespace_is_the_same(object)) return;
      const bool has_controller = live.object != nullptr && live.object->controller() != nullptr;
      if (has_controller || derivation(states_.live, key) != Derivation::kNone) {
        ++plan_.left_to_controllers;
        return;
      }
    }
    if (refuses(checks_.check_removal(key)) || refuses(check_confirmed({key, Action::kRemove})))
      return;
    checks_.will_remove(key);
    candidates_.push_back({key, Action::kRemove});
  }

  // For an object that is missing or differs, given the writes so far.
  bool is_replaced_by_controller(const std::string& key) const {
    switch (derivation(states_.past, key)) {
      case Derivation::kNone:
        return false;
      case Derivation::kWithController:
        return std::ranges::none_of(checks_.past_ownership().owners_of(key), [&](auto owner) {
          return checks_.is_written(owner) && !states_.live.contains(owner);
        });
      case Derivation::kFixedName:
      case Derivation::kMadeAnew:
        break;
    }
    return checks_.check_owners(key).has_value();
  }

  bool fits_surroundings(const std::string& key) {
    if (!is_named(key) && is_replaced_by_controller(key)) {
      ++plan_.left_to_controllers;
      return false;
    }
    if (refuses(checks_.check_containers(key)) || refuses(checks_.check_harm(key))) return false;
    std::optional<Finding> orphan = checks_.check_owners(key);
    const bool store_had_an_owner = !checks_.past_ownership().owners_of(key).empty();
    if (store_had_an_owner) return !refuses(std::move(orphan));
    // An aggregated API server may have its owner.
    plan_.warn(std::move(orphan));
    return true;
  }

  void add_warnings(const std::set<std::string_view>& scope) {
    for (const Step& step : plan_.steps) {
      if (!step.writes_value()) continue;
      plan_.warn(checks_.check_claim(step.key));
      if (step.action == Action::kCreate &&
          states_.parse(step.key)->directory == kubernetes::kVolumes)
        plan_.warn(Finding{Hazard::kVolumeGone, step.key,
                           "it was deleted; check that its disk still exists"});
      const bool is_custom = !states_.parse(step.key)->definition_key().empty();
      const auto is_written = [&](std::string_view key) { return checks_.is_written(key); };
      if (is_custom &&
          std::ranges::any_of(checks_.past_ownership().dependents_of(step.key), is_written)) {
        plan_.warn(
            Finding{Hazard::kOperatorRuns, step.key,
                    "its operator is not paused, and may make its dependents anew; stop it first"});
      }
    }
    const auto is_namespace = [&](const std::string& key) {
      return states_.parse(key)->directory == kubernetes::kNamespaces;
    };
    if (plan_.steps.empty() || std::ranges::all_of(request_.named, is_namespace)) return;
    for (const auto& [key, entry] : states_.past) {
      if (!entry.is_opaque() || scope.contains(key) || states_.live.contains(key)) continue;
      plan_.leave_out({Hazard::kUnreadable, key,
                       "it is gone too, and may be a dependent, but kube-apiserver has encrypted "
                       "it; pass its --encryption-provider-config"});
    }
  }

  const States& states_;
  const UndoRequest& request_;
  Checks& checks_;
  std::vector<Step> candidates_;  // before the checks that depend on their order
  Plan plan_;
};

}  // namespace

Plan plan_undo(const States& states, const UndoRequest& request) {
  for (Checks checks(states, request.named);;) {
    Plan plan = UndoPlanner(states, request, checks).plan();
    if (!checks.protect_unwritten_dependents(plan)) return plan;
  }
}

bool defeats_request(const Finding& finding, const UndoRequest& request) {
  const bool leaves_job_unfinished =
      finding.hazard == Hazard::kOtherCluster || finding.hazard == Hazard::kNotConfirmed ||
      finding.hazard == Hazard::kUncheckedKey || finding.hazard == Hazard::kMadeAnew;
  return finding.left_out && (leaves_job_unfinished || request.named.contains(finding.key));
}

std::map<std::string, Revision> overwritten_by(const Plan& plan, const Entries& live) {
  std::map<std::string, Revision> out;
  for (const Step& step : plan.steps) {
    if (step.action != Action::kCreate) out[step.key] = live.at(step.key).create;
  }
  return out;
}

std::vector<std::string> find_losses(const States& states, const Plan& plan) {
  std::vector<std::string> out;
  for (const Step& step : plan.steps) {
    if (!step.writes_value()) continue;
    if (derivation_of(states.past, states.root, step.key) != Derivation::kNone) continue;
    const Entry &past = states.past.at(step.key), *live = find_entry(states.live, step.key);
    if (past.object != nullptr && past.object->expires) continue;
    const bool survived = live != nullptr && !live->is_terminating() &&
                          compare_identity(past, *live) != Identity::kOther;
    if (!survived) out.push_back(step.key);
  }
  return out;
}

std::vector<std::string> find_relapses(const States& states, const Plan& plan,
                                       const Entries& before) {
  std::vector<std::string> out;
  for (const Step& step : plan.steps) {
    const Entry *bad = find_entry(before, step.key), *live = find_entry(states.live, step.key);
    if (bad == nullptr || live == nullptr) continue;
    if (derivation_of(states.live, states.root, step.key) != Derivation::kNone) continue;
    const bool has_relapsed =
        step.action == Action::kRemove ||
        (have_same_body(*live, *bad) && !have_same_body(*live, states.past.at(step.key)));
    if (has_relapsed) out.push_back(step.key);
  }
  return out;
}

}  // namespace keelson::undo
