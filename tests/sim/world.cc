#include "tests/sim/world.h"

#include <algorithm>
#include <set>
#include <utility>

namespace keelson::sim {

World::World(uint64_t seed, size_t members, const InjectedBugs& bugs, bool aloud,
             bool scarce_memory)
    : random(seed),
      trace(time, aloud),
      truth(trace),
      network(time, trace, random.next()),
      raft_rules(trace),
      common{time, trace, truth, network, raft_rules, bugs, scarce_memory} {
  std::vector<model::Member> initial_members;
  for (size_t i = 1; i <= members; ++i) {
    const std::string name = "m" + std::to_string(i);
    initial_members.push_back({{}, name, {"http://" + name + ":2380"}, {}, false});
  }
  for (size_t i = 1; i <= members; ++i) {
    machines.push_back(std::make_unique<Machine>(common, static_cast<int>(i), initial_members,
                                                 std::nullopt, random.next()));
  }
  for (auto& machine : machines) machine->start();
}

bool World::run_until(base::Duration end) {
  while (trace.first_fault().empty()) {
    if (!time.step(end)) return true;
  }
  return false;
}

Machine* World::any_up(tests::SeededRandom& choice) {
  std::vector<Machine*> up;
  for (auto& machine : machines) {
    if (machine->up()) up.push_back(machine.get());
  }
  return up.empty() ? nullptr : up[choice.below(up.size())];
}

Machine* World::leader() {
  for (auto& machine : machines) {
    if (machine->up() && machine->log().leads()) return machine.get();
  }
  return nullptr;
}

void World::isolate(const Machine& member, base::Duration duration) {
  for (auto& other : machines) {
    if (other->id() == member.id()) continue;
    network.cut(member.id(), other->id());
    network.cut(other->id(), member.id());
  }
  time.after(duration, [this] { network.mend(); });
}

bool World::converged() {
  std::set<uint64_t> applied;
  return std::ranges::all_of(machines, [&](const auto& machine) {
    if (machine->removed()) return !machine->up();
    if (!machine->up()) return false;
    applied.insert(machine->store().status().applied.value());
    return machine->store().published_revision() == truth.latest() && applied.size() == 1;
  });
}

std::string World::hashes() {
  const auto replies = std::make_shared<std::map<int, model::HashReply>>();
  for (auto& machine : machines) {
    if (machine->removed()) continue;
    machine->arrive([this, &machine, replies] {
      machine->store().hash_kv(truth.latest(),
                               [replies, number = machine->number()](model::HashReply reply) {
                                 replies->emplace(number, reply);
                               });
    });
  }
  if (!run_until(time.now() + std::chrono::seconds(1))) return "";
  std::map<uint32_t, std::string> found;
  for (auto& machine : machines) {
    if (machine->removed()) continue;
    const auto reply = replies->find(machine->number());
    if (reply == replies->end() || reply->second.error != model::Error::kNone)
      return "member " + std::to_string(machine->number()) + " gives no hash";
    found[reply->second.hash] += " " + std::to_string(machine->number());
  }
  if (found.size() == 1) return "";
  std::string out = "the hashes of the members differ:";
  for (const auto& [hash, who] : found) out += " " + std::to_string(hash) + " of" + who + ";";
  return out;
}

}  // namespace keelson::sim
