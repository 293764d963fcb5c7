#include "cli/undo/plan/take_back.h"

#include <algorithm>
#include <map>
#include <set>

#include "api/base/shell.h"
#include "cli/undo/plan/ownership.h"

namespace keelson::undo {
namespace {

// One command for each namespace.
class CommandsByNamespace {
 public:
  void add(const kubernetes::ObjectKey& object) {
    objects_[std::string(object.name_space)].insert(base::shell_word(object.type_and_name()));
  }

  void append(const std::string& program, const std::string& flags,
              std::vector<std::string>& out) const {
    for (const auto& [name_space, objects] : objects_) {
      std::string& command = out.emplace_back(program);
      for (const std::string& object : objects) command.append(" ").append(object);
      command.append(history::namespace_flag(name_space)).append(flags);
    }
  }

 private:
  std::map<std::string, std::set<std::string>> objects_;
};

}  // namespace

std::vector<std::string> take_back_commands(const States& states, const UndoRequest& request,
                                            const Plan& plan, Revision revision,
                                            const std::string& flags) {
  const Ownership ownership(states.past, states.root);
  // Objects that had outlived their owner must outlive it again.
  const bool orphans = std::ranges::any_of(plan.steps, [&](const Step& step) {
    const auto is_live = [&](std::string_view key) { return states.live.contains(key); };
    return step.action == Action::kCreate &&
           std::ranges::any_of(ownership.dependents_of(step.key), is_live);
  });
  std::set<std::string_view> deleted_by_kubectl;  // directly, or with another
  CommandsByNamespace deletions, undos;
  for (const Step& step : plan.steps) {
    const kubernetes::ObjectKey object = *states.parse(step.key);
    const std::string namespace_key = object.namespace_key();
    const auto goes = [&](std::string_view key) { return deleted_by_kubectl.contains(key); };
    const bool is_named = request.named.contains(step.key);
    const bool came_with_namespace = !is_named && request.named.contains(namespace_key);
    const bool overwrites = step.action == Action::kReplace || step.action == Action::kRemove;
    const bool goes_with_container = goes(namespace_key) || goes(object.definition_key());
    const bool goes_with_owner =
        !orphans && std::ranges::any_of(ownership.owners_of(step.key), goes);
    const bool is_retained_volume = !is_named && object.directory == kubernetes::kVolumes;
    if (!overwrites && (goes_with_container || goes_with_owner)) {
      deleted_by_kubectl.insert(step.key);
    } else if (came_with_namespace) {
      undos.add(*states.parse(namespace_key));
    } else if (overwrites) {
      undos.add(object);
    } else if (!is_retained_volume) {
      deleted_by_kubectl.insert(step.key);
      deletions.add(object);
    }
  }
  std::vector<std::string> out;
  undos.append("keelson undo", " --to-revision=" + std::to_string(revision) + flags, out);
  deletions.append("kubectl delete", orphans ? " --cascade=orphan" : "", out);
  return out;
}

}  // namespace keelson::undo
