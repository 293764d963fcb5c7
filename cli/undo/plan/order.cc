#include "cli/undo/plan/order.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>

namespace keelson::undo {
namespace {

constexpr std::string_view kWorkloads[] = {"controllers", "cronjobs",    "daemonsets",
                                           "deployments", "jobs",        "pods",
                                           "replicasets", "statefulsets"};

// Steps are sorted by this.
struct Position {
  bool removes = false;
  size_t depth = 0;  // the longest chain of steps that must precede it
  bool makes_objects = false;
  friend auto operator<=>(const Position&, const Position&) = default;
};

std::vector<std::string> prerequisites(const Ownership& past, const kubernetes::ObjectKey& object,
                                       const Entry& entry) {
  std::vector<std::string> out = {object.namespace_key(), object.definition_key()};
  for (const std::string_view owner : past.owners_of(object.key())) out.emplace_back(owner);
  if (entry.object != nullptr && entry.object->binding) {
    const kubernetes::VolumeBinding& binding = *entry.object->binding;
    out.push_back(kubernetes::ObjectKey{object.root, kubernetes::kClaims, binding.claim_namespace,
                                        binding.claim_name}
                      .key());
  }
  return out;
}

// Kahn's algorithm. Objects that own each other, and all that follow them, keep the depth that
// they have reached.
void deepen(const std::vector<std::vector<size_t>>& followers, std::vector<Position>& positions) {
  std::vector<size_t> waiting(positions.size()), ready;
  for (const std::vector<size_t>& each : followers) {
    for (const size_t follower : each) ++waiting[follower];
  }
  for (size_t i = 0; i < waiting.size(); ++i) {
    if (waiting[i] == 0) ready.push_back(i);
  }
  while (!ready.empty()) {
    const size_t step = ready.back();
    ready.pop_back();
    for (const size_t follower : followers[step]) {
      positions[follower].depth = std::max(positions[follower].depth, positions[step].depth + 1);
      if (--waiting[follower] == 0) ready.push_back(follower);
    }
  }
}

std::vector<Position> find_positions(const States& states, const Ownership& past,
                                     const std::vector<Step>& steps) {
  std::map<std::string_view, size_t> index;
  for (size_t i = 0; i < steps.size(); ++i) {
    if (steps[i].writes_value()) index.emplace(steps[i].key, i);
  }
  std::vector<Position> positions(steps.size());
  std::vector<std::vector<size_t>> followers(steps.size());
  for (size_t i = 0; i < steps.size(); ++i) {
    positions[i].removes = steps[i].action == Action::kRemove;
    if (!steps[i].writes_value()) continue;
    const Entry& entry = states.past.at(steps[i].key);
    const std::optional<kubernetes::ObjectKey> object = states.parse(steps[i].key);
    if (!object || entry.is_plain_data()) continue;
    if (entry.is_opaque() && !object->is_container()) positions[i].depth = steps.size();
    // An operator acts on a custom resource as a controller does on a workload.
    positions[i].makes_objects =
        std::ranges::count(kWorkloads, object->directory) > 0 || !object->definition_key().empty();
    for (const std::string& key : prerequisites(past, *object, entry)) {
      const auto found = index.find(key);
      if (found != index.end() && found->second != i) followers[found->second].push_back(i);
    }
  }
  deepen(followers, positions);
  return positions;
}

}  // namespace

void order_steps(const States& states, const Ownership& past, std::vector<Step>& steps) {
  const std::vector<Position> positions = find_positions(states, past, steps);
  std::vector<size_t> order(steps.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, {}, [&](size_t step) { return positions[step]; });
  std::vector<Step> sorted;
  int stage = 0;
  for (size_t i = 0; i < order.size(); ++i) {
    if (i > 0 && positions[order[i]] != positions[order[i - 1]]) ++stage;
    sorted.push_back(std::move(steps[order[i]]));
    sorted.back().stage = stage;
  }
  steps = std::move(sorted);
}

}  // namespace keelson::undo
