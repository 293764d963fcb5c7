#include "cli/undo/plan/restore_plan.h"

#include <utility>

#include "api/kubernetes/objects/node_ports.h"
#include "cli/undo/plan/planner.h"

namespace keelson::undo {
namespace {

class RestoreRules final : public Planner {
 public:
  RestoreRules(const States& states, const RestoreRequest& request)
      : Planner(states, request.named, Misfits::kListed), request_(request) {}

 private:
  using enum Action;

  void propose_steps() override {
    for (const std::string& key : request_.keys) consider(key);
    for (const std::string& key : request_.extra)
      propose(key, refuses(checks().check_removal(key)) ? kSkip : kRemove);
  }

  // Whether controllers will act on the object. They do not in a store that is being filled.
  bool joins_a_cluster(const std::string& key) const {
    const std::optional<kubernetes::ObjectKey> object = states().parse(key);
    if (!object || states().past.at(key).is_plain_data()) return false;
    const kubernetes::ObjectKey system{object->root, kubernetes::kNamespaces, "", "kube-system"};
    return states().live.contains(system.key());
  }

  Action choose_for_missing(const std::string& key) {
    if (refuses(checks().check_lock_queue(key))) return kSkip;
    const bool is_left_to_controller =
        joins_a_cluster(key) && !is_named(key) && derivation(key) == Derivation::kMadeAnew;
    return is_left_to_controller ? kSkip : kCreate;
  }

  Action choose_for_live(const std::string& key, const Entry& live) {
    // The old bitmap lacks the ports of newer Services. Those of restored ones are added instead.
    const bool is_port_bitmap = key.ends_with(kubernetes::kNodePortsKey) && !live.is_plain_data();
    if (request_.skip_existing || (is_port_bitmap && !is_named(key))) return kSkip;
    std::optional<Finding> finding = checks().check_replacement(key);
    // Only its status differs, so there is nothing to miss.
    const bool has_only_run = finding && finding->hazard == Hazard::kHasRun &&
                              has_same_content(states().past.at(key), live);
    return has_only_run || refuses(std::move(finding)) ? kSkip : kReplace;
  }

  void consider(const std::string& key) {
    const Entry* live = find_entry(states().live, key);
    if (live != nullptr && live->digest == states().past.at(key).digest) {
      ++plan().unchanged;
    } else {
      propose(key, live == nullptr ? choose_for_missing(key) : choose_for_live(key, *live));
    }
  }

  // Whether Kubernetes would delete the object again, or never show it.
  std::optional<Finding> check_survival(const std::string& key) const {
    if (states().past.at(key).is_terminating())
      return Finding{Hazard::kTerminating, key, "it was being deleted at that point"};
    const std::optional<Finding> homeless = checks().check_containers(key);
    return homeless ? homeless : checks().check_owners(key);
  }

  bool fits_surroundings(const Step& write) override {
    const std::string& key = write.key;
    if (refuses(checks().check_harm(key))) return false;
    std::optional<Finding> doomed = check_survival(key);
    if (doomed && joins_a_cluster(key) && !is_named(key)) {
      const bool is_missed = derivation(key) == Derivation::kNone;
      if (is_missed) plan().leave_out(*std::move(doomed));
      return false;
    }
    plan().warn(std::move(doomed));
    return true;
  }

  const RestoreRequest& request_;
};

}  // namespace

Plan plan_restore(const States& states, const RestoreRequest& request) {
  return RestoreRules(states, request).make_plan();
}

bool fails_restore(const Finding& finding) {
  const bool has_moved_on =
      finding.hazard == Hazard::kLeaderLease || finding.hazard == Hazard::kHeld;
  return finding.left_out && !has_moved_on;
}

}  // namespace keelson::undo
