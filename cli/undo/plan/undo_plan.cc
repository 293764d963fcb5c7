#include "cli/undo/plan/undo_plan.h"

#include <algorithm>
#include <utility>

#include "cli/undo/plan/planner.h"
#include "cli/undo/plan/undo_scope.h"

namespace keelson::undo {
namespace {

using kubernetes::ObjectKey;

// The namespace kube-system cannot be deleted, so its UID identifies a cluster.
std::optional<Finding> check_cluster(const States& states) {
  const std::string key = ObjectKey{states.root, kubernetes::kNamespaces, "", "kube-system"}.key();
  const Entry *past = find_entry(states.past, key), *live = find_entry(states.live, key);
  const bool is_in_both = past != nullptr && live != nullptr;
  const bool is_the_same =
      is_in_both ? compare_identity(*past, *live) != Identity::kOther : past == live;
  if (is_the_same) return std::nullopt;
  return Finding{Hazard::kOtherCluster, key,
                 "it is not the same at that point, which is therefore of another cluster. To copy "
                 "objects from there, use `keelson restore`"};
}

bool have_same_body(const Entry& a, const Entry& b) {
  if (a.object == nullptr || b.object == nullptr) return false;
  return a.object->body == b.object->body;
}

bool has_survived(const Entry& past, const Entry* live) {
  if (live == nullptr) return false;
  if (live->is_terminating()) return false;
  return compare_identity(past, *live) != Identity::kOther;
}

// Whether the live object is again as it was before the step, when it was `bad`.
bool has_relapsed(const States& states, const Step& step, const Entry& live, const Entry& bad) {
  if (step.action == Action::kRemove) return true;
  if (have_same_body(live, states.past.at(step.key))) return false;
  return have_same_body(live, bad);
}

class UndoRules final : public Planner {
 public:
  UndoRules(const States& states, const UndoRequest& request)
      : Planner(states, request.named, Misfits::kDropped), request_(request) {}

 private:
  void propose_steps() override {
    if (refuses(check_cluster(states()))) return;
    scope_ = find_scope(states(), checks().past_ownership(), request_);
    for (const std::string_view key : scope_) consider(std::string(key));
    if (!undoes_change()) return;
    for (const auto& [key, entry] : states().live) {
      if (!states().past.contains(key)) consider_removal(key, entry);
    }
  }

  bool undoes_change() const { return request_.mistake == Mistake::kChange; }
  bool is_derived(const std::string& key) const { return derivation(key) != Derivation::kNone; }
  bool is_left_to_controllers(const std::string& key) const {
    return is_derived(key) && !is_named(key);
  }

  // Call it after all other checks: what they refuse was not shown as a step either.
  std::optional<Finding> check_confirmed(const std::string& overwritten) const {
    if (!request_.confirmed) return std::nullopt;
    const auto shown = request_.confirmed->find(overwritten);
    const bool was_shown = shown != request_.confirmed->end();
    if (was_shown && shown->second == states().live.at(overwritten).create) return std::nullopt;
    return Finding{Hazard::kNotConfirmed, overwritten, "it changed after the plan was shown"};
  }

  bool is_live_with_its_uid(std::string_view key) const {
    const Entry *past = find_entry(states().past, key), *live = find_entry(states().live, key);
    if (past == nullptr || live == nullptr) return false;
    return compare_identity(*past, *live) == Identity::kSame;
  }

  // By an earlier undo or restore: its key was created again, but its UID is the old one.
  bool was_brought_back(std::string_view key) const {
    if (!is_live_with_its_uid(key)) return false;
    return find_entry(states().live, key)->create != find_entry(states().past, key)->create;
  }

  // A Job that is named may have been started by hand, and no controller would start it again.
  bool is_made_anew(const std::string& key) const {
    if (is_named(key) && states().is_in(key, "jobs")) return false;
    return derivation(key) == Derivation::kMadeAnew;
  }

  void consider(const std::string& key) {
    const Entry &past = states().past.at(key), *live = find_entry(states().live, key);
    if (refuses(checks().check_lease(key))) return;
    if (past.is_terminating()) {
      report_earlier_deletion(key);
    } else if (live != nullptr && has_same_content(past, *live)) {
      ++plan().unchanged;
    } else if (is_made_anew(key)) {
      ++plan().left_to_controllers;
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

  // Whether the operator would want to know that this object stays away.
  bool is_missed(const std::string& key) const {
    if (is_named(key)) return true;
    if (is_derived(key)) return false;
    if (!is_live_with_its_uid(key)) return true;
    return states().live.at(key).is_terminating();
  }

  // Its value at that point would only end in the same deletion.
  void report_earlier_deletion(const std::string& key) {
    if (!is_missed(key)) return;
    const std::string remedy =
        undoes_change() ? "go further back" : "to have it back, first run undo with its name alone";
    plan().leave_out({Hazard::kTerminating, key, "it was being deleted then; " + remedy});
  }

  // Unlike the moment before a deletion, a chosen one may be long before the object ended.
  std::optional<Finding> check_second_run(const std::string& key, const Entry& past) const {
    if (!undoes_change()) return std::nullopt;
    if (!known_of(past).is_unfinished || is_derived(key)) return std::nullopt;
    return Finding{Hazard::kHasRun, key, "it may have finished since, and would run again"};
  }

  // The moment before a container's deletion is found by its deletionTimestamp.
  std::optional<Finding> check_hidden_deletion(const std::string& key, const Entry& past) const {
    if (undoes_change()) return std::nullopt;
    if (!past.is_opaque() || !states().parse(key)->is_container()) return std::nullopt;
    return Finding{Hazard::kTerminating, key,
                   "kube-apiserver has encrypted it, which hides when its deletion began; pass its "
                   "--encryption-provider-config, or --to-time"};
  }

  void consider_missing(const std::string& key, const Entry& past) {
    if (refuses(check_second_run(key, past))) return;
    if (refuses(check_hidden_deletion(key, past))) return;
    // Its disk went with it. The claim's check reports that.
    if (is_erased_when_released(known_of(past)) && !is_named(key)) return;
    propose(key, Action::kCreate);
  }

  void consider_created_again(const std::string& key) {
    if (is_left_to_controllers(key)) {
      ++plan().left_to_controllers;
    } else if (states().parse(key)->is_container()) {
      // Naming it asks for its objects. Its old UID would gain nothing.
      plan().warn(Finding{Hazard::kAnotherObject, key, "it was created again, and stays as it is"});
    } else if (!refuses(check_new_object(key))) {
      propose(key, Action::kReplace);
    }
  }

  std::optional<Finding> check_new_object(const std::string& key) const {
    std::optional<Finding> finding = checks().check_replacement(key);
    if (!finding || finding->hazard != Hazard::kAnotherObject) return finding;
    const auto came_back = [this](std::string_view owner) { return was_brought_back(owner); };
    if (std::ranges::any_of(checks().past_ownership().owners_of(key), came_back)) {
      finding->hazard = Hazard::kMadeAnew;
      finding->reason += "; its owner came back before it";
    }
    return finding;
  }

  void consider_terminating(const std::string& key, const kubernetes::Object& live) {
    if (!live.node.empty()) {
      return plan().leave_out(
          {Hazard::kTerminating, key, "its kubelet is stopping it; repeat once it is gone"});
    }
    if (is_being_erased(live)) return;
    if (!refuses(checks().check_replacement(key))) propose(key, Action::kRevive);
  }

  bool is_set_back(const std::string& key) const {
    const bool returns_to_its_owner = is_named(key) && checks().changes_owners(key);
    if (returns_to_its_owner) return true;
    return undoes_change() && is_named_or_inside(request_, *states().parse(key));
  }

  std::optional<Finding> check_setting_back(const std::string& key, const Entry& live) const {
    if (std::optional<Finding> finding = checks().check_replacement(key)) return finding;
    if (is_named(key)) return std::nullopt;
    // Its controller manages something outside the cluster, and knows nothing of going back.
    const std::vector<std::string>& finalizers = known_of(live).finalizers;
    if (finalizers.empty()) return std::nullopt;
    return Finding{Hazard::kFinalizer, key, "it has the finalizer " + finalizers.front()};
  }

  void consider_changed(const std::string& key, const Entry& live) {
    if (!is_set_back(key)) return;
    if (is_left_to_controllers(key) && !live.has_settings()) {
      ++plan().left_to_controllers;
    } else if (!refuses(check_setting_back(key, live))) {
      propose(key, Action::kReplace);
    }
  }

  bool is_made_by_controller(const std::string& key, const Entry& live) const {
    if (known_of(live).controller() != nullptr) return true;
    return derivation_of(states().live, states().root, key) != Derivation::kNone;
  }

  void consider_removal(const std::string& key, const Entry& live) {
    const ObjectKey object = *states().parse(key);
    if (!is_named_or_inside(request_, object)) return;
    if (live.is_terminating()) return;
    if (object.is_container()) {
      return plan().leave_out({Hazard::kContainerIsNew, key,
                               "it did not exist then. Only `kubectl delete` removes it properly"});
    }
    if (!is_named(key)) {
      if (!is_live_with_its_uid(object.namespace_key())) return;
      if (is_made_by_controller(key, live)) {
        ++plan().left_to_controllers;
        return;
      }
    }
    if (refuses(checks().check_removal(key))) return;
    if (!refuses(check_confirmed(key))) propose(key, Action::kRemove);
  }

  // For an object that is missing or differs, given the writes so far.
  bool is_replaced_by_controller(const std::string& key) const {
    if (is_named(key)) return false;
    switch (derivation(key)) {
      case Derivation::kNone:
        return false;
      case Derivation::kWithController:
        return std::ranges::none_of(checks().past_ownership().owners_of(key), [&](auto owner) {
          return checks().is_written(owner) && !states().live.contains(owner);
        });
      case Derivation::kFixedName:
      case Derivation::kMadeAnew:
        break;
    }
    return checks().check_owners(key).has_value();
  }

  bool fits_surroundings(const Step& write) override {
    const std::string& key = write.key;
    if (is_replaced_by_controller(key)) {
      ++plan().left_to_controllers;
      return false;
    }
    if (refuses(checks().check_containers(key))) return false;
    if (refuses(checks().check_harm(key))) return false;
    const bool store_had_an_owner = !checks().past_ownership().owners_of(key).empty();
    if (!store_had_an_owner) {
      plan().warn(checks().check_owners(key));  // an aggregated API server may have it
    } else if (refuses(checks().check_owners(key))) {
      return false;
    }
    return write.action != Action::kReplace || !refuses(check_confirmed(key));
  }

  void warn_about(const Step& write) override {
    const std::string& key = write.key;
    if (write.action == Action::kCreate && states().is_in(key, kubernetes::kVolumes))
      plan().warn(
          Finding{Hazard::kVolumeGone, key, "it was deleted; check that its disk still exists"});
    const bool is_custom = !states().parse(key)->definition_key().empty();
    if (!is_custom) return;
    const auto is_written = [&](std::string_view each) { return checks().is_written(each); };
    if (std::ranges::none_of(checks().past_ownership().dependents_of(key), is_written)) return;
    plan().warn(
        Finding{Hazard::kOperatorRuns, key,
                "its operator is not paused, and may make its dependents anew; stop it first"});
  }

  void warn_about_others() override {
    if (plan().steps.empty()) return;
    const auto is_namespace = [&](const std::string& key) {
      return states().is_in(key, kubernetes::kNamespaces);
    };
    if (std::ranges::all_of(request_.named, is_namespace)) return;
    for (const auto& [key, entry] : states().past) {
      const bool is_accounted_for = scope_.contains(key) || states().live.contains(key);
      if (is_accounted_for) continue;
      if (!entry.is_opaque()) continue;
      plan().leave_out({Hazard::kUnreadable, key,
                        "it is gone too, and may be a dependent, but kube-apiserver has encrypted "
                        "it; pass its --encryption-provider-config"});
    }
  }

  const UndoRequest& request_;
  std::set<std::string_view> scope_;  // the past keys that the request concerns
};

}  // namespace

Plan plan_undo(const States& states, const UndoRequest& request) {
  return UndoRules(states, request).make_plan();
}

bool defeats_request(const Finding& finding, const UndoRequest& request) {
  constexpr Hazard kLeaveJobUnfinished[] = {Hazard::kOtherCluster, Hazard::kNotConfirmed,
                                            Hazard::kUncheckedKey, Hazard::kMadeAnew};
  if (!finding.left_out) return false;
  if (request.named.contains(finding.key)) return true;
  return std::ranges::count(kLeaveJobUnfinished, finding.hazard) > 0;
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
    const Entry& past = states.past.at(step.key);
    if (known_of(past).expires) continue;
    if (!has_survived(past, find_entry(states.live, step.key))) out.push_back(step.key);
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
    if (has_relapsed(states, step, *live, *bad)) out.push_back(step.key);
  }
  return out;
}

}  // namespace keelson::undo
