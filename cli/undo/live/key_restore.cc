#include "cli/undo/live/key_restore.h"

#include <algorithm>
#include <set>

#include "api/base/utf8.h"
#include "api/kubernetes/keys.h"
#include "cli/undo/live/port_reservation.h"
#include "cli/undo/live/states.h"
#include "cli/undo/plan/neighbours.h"
#include "cli/undo/plan/restore_plan.h"

namespace keelson::undo {
namespace {

KeyOutcome outcome_of(const Step& step, WriteOutcome written, const KeyOptions& options) {
  if (step.action == Action::kSkip) return KeyOutcome::kSkipped;
  if (written == WriteOutcome::kConflict)
    return options.skip_existing ? KeyOutcome::kSkipped : KeyOutcome::kConflict;
  if (step.action == Action::kRemove) return KeyOutcome::kDeleted;
  return step.action == Action::kCreate ? KeyOutcome::kCreated : KeyOutcome::kReplaced;
}

}  // namespace

bool KeyOptions::selects(std::string_view key) const {
  if (std::ranges::any_of(prefixes, [&](const auto& prefix) { return key.starts_with(prefix); }))
    return true;
  return std::ranges::count(keys, key) > 0 ||
         std::ranges::count(namespaces, kubernetes::namespace_of(key, etcd_prefix)) > 0;
}

absl::Status KeyRestore::check_selection() const {
  const auto lacks = [](const std::string& what) {
    return absl::NotFoundError("the backup has no " + what + " at that point");
  };
  for (const std::string& prefix : options_.prefixes) {
    const auto first = past_.lower_bound(prefix);
    if (first == past_.end() || !first->first.starts_with(prefix))
      return lacks("key with this prefix (" + base::printable(prefix) + ")");
    const std::string_view neighbour = find_neighbour(past_, prefix);
    if (neighbour.empty() || options_.match_longer_names) continue;
    return absl::FailedPreconditionError(
        "the prefix " + base::printable(prefix) + " also matches " + base::printable(neighbour) +
        "; nothing was written: end it with a slash, use --only-key for one key, or add "
        "--match-longer-names");
  }
  for (const std::string& key : options_.keys) {
    if (!past_.contains(key)) return lacks("key " + base::printable(key));
  }
  for (const std::string& name : options_.namespaces) {
    const auto is_inside = [&](const auto& each) {
      return kubernetes::namespace_of(each.first, options_.etcd_prefix) == name;
    };
    if (std::ranges::none_of(past_, is_inside))
      return lacks("namespace " + name + " below " + options_.etcd_prefix);
  }
  return absl::OkStatus();
}

absl::Status KeyRestore::read_selected_keys() {
  const KeyFilter is_needed = [&](std::string_view key) {
    return options_.prune ? options_.selects(key) : past_.contains(key);
  };
  std::vector<std::string> prefixes = options_.prefixes;
  if (!options_.namespaces.empty()) prefixes.push_back(options_.etcd_prefix);
  for (const std::string& prefix : prefixes) {
    KEELSON_RETURN_IF_ERROR(
        refresh_entries(server_, values_, {{prefix, model::prefix_end(prefix)}, is_needed}, live_));
  }
  for (const std::string& key : options_.keys)
    KEELSON_RETURN_IF_ERROR(refresh_entries(server_, values_, {{key, ""}}, live_));
  return absl::OkStatus();
}

// Owners, volumes and addresses, in each cluster of which objects are restored.
absl::Status KeyRestore::read_surroundings() {
  std::map<std::string, std::set<std::string_view>> namespaces;  // by root
  for (const auto& [key, entry] : past_) {
    const std::optional<kubernetes::ObjectKey> object = states().parse(key);
    if (!object || entry.is_plain_data()) continue;
    std::set<std::string_view>& used = namespaces[std::string(object->root)];
    used.insert(object->related_namespace());
    if (entry.object != nullptr && entry.object->binding)
      used.insert(entry.object->binding->claim_namespace);
  }
  for (const auto& cluster : namespaces) {
    const KeyFilter surrounds = [&](std::string_view key) {
      const std::optional<kubernetes::ObjectKey> object = states().parse(key);
      if (!object || object->directory == kubernetes::kEvents) return false;
      return object->name_space.empty() || object->directory == kubernetes::kServices ||
             cluster.second.contains(object->name_space);
    };
    const std::string& root = cluster.first;
    Entries with_surroundings = live_;  // an error must leave the selected keys there
    KEELSON_RETURN_IF_ERROR(refresh_entries(
        server_, values_, {{root, model::prefix_end(root)}, surrounds}, with_surroundings));
    live_ = std::move(with_surroundings);
  }
  return absl::OkStatus();
}

absl::Status KeyRestore::prepare(std::vector<std::string>& warnings) {
  KEELSON_ASSIGN_OR_RETURN(past_, read_entries(state_, values_));
  KEELSON_RETURN_IF_ERROR(check_selection());
  KEELSON_RETURN_IF_ERROR(read_selected_keys());
  const absl::Status surroundings = read_surroundings();
  if (!absl::IsPermissionDenied(surroundings)) KEELSON_RETURN_IF_ERROR(surroundings);
  if (!surroundings.ok()) {
    warnings.push_back("owners, volumes and addresses outside the selection cannot be read: " +
                       base::error_text(surroundings));
  }
  KEELSON_RETURN_IF_ERROR(find_readability(server_, values_, options_.etcd_prefix, live_, past_));
  RestoreRequest request;
  request.named = {options_.keys.begin(), options_.keys.end()};
  request.skip_existing = options_.skip_existing;
  for (const auto& [key, entry] : past_) request.keys.push_back(key);
  // Where owners cannot be read, they are usually the older objects.
  if (!options_.namespaces.empty())
    std::ranges::stable_sort(request.keys, {},
                             [&](const auto& key) { return past_.at(key).create; });
  for (const auto& [key, entry] : live_) {
    if (options_.prune && options_.selects(key) && !past_.contains(key))
      request.extra.push_back(key);
  }
  plan_ = plan_restore(states(), request);
  return absl::OkStatus();
}

std::string KeyRestore::reserve_ports() {
  return options_.dry_run ? "" : reserve_node_ports(states(), plan_, values_, server_);
}

absl::Status KeyRestore::run(absl::FunctionRef<void(std::string_view, KeyOutcome)> report) {
  const auto report_step = [&](const Step& step, WriteOutcome written) {
    report(step.key, outcome_of(step, written, options_));
  };
  if (!options_.dry_run)
    return write_plan(plan_, {state_, live_, values_}, kStyle, server_, report_step);
  for (const Step& step : plan_.steps) report_step(step, WriteOutcome::kDone);
  return absl::OkStatus();
}

}  // namespace keelson::undo
