#include "tests/sim/membership.h"

#include <algorithm>
#include <string>
#include <utility>

namespace keelson::sim {

using ChangeKind = model::MembershipChange::Kind;

void Membership::next() {
  world_.time.after(std::chrono::milliseconds(random_.between(500, 4000)), [this] {
    if (Machine* machine = world_.leader()) {
      const std::vector<model::Member> members = machine->cluster().members();
      start_new(members);
      stop_strangers();
      if (const Machine* lost = unreplaced()) {
        propose({ChangeKind::kRemove, lost->id(), {}, {}, {}});
      } else if (!over_) {
        change(members);
      }
      // Only one of two may be under way.
      if (!over_ && !only_lost_ && random_.chance(20)) add();
    }
    next();
  });
}

// One whose disk is lost, and which is a member still.
const Machine* Membership::unreplaced() const {
  for (const auto& machine : world_.machines) {
    if (machine->lost() && !machine->removed()) return machine.get();
  }
  return nullptr;
}

// One that is added already and has no machine yet.
void Membership::start_new(const std::vector<model::Member>& members) {
  for (const model::Member& member : members) {
    const auto has = [&](const auto& machine) { return machine->id() == member.id; };
    if (std::ranges::any_of(world_.machines, has)) continue;
    const int number = static_cast<int>(world_.machines.size()) + 1;
    const backends::Identity joins{world_.leader()->cluster().cluster_id(), member.id};
    world_.machines.push_back(std::make_unique<Machine>(
        world_.common, number, std::vector<model::Member>(), joins, random_.next()));
    world_.machines.back()->start();
  }
}

// Who was taken back before it heard of anybody can ask nobody, as in etcd. Its operator ends it.
void Membership::stop_strangers() {
  for (const auto& machine : world_.machines) {
    if (machine->up() && machine->removed() && !world_.network.knows_others(machine->id()))
      machine->end(End::kKill);
  }
}

void Membership::change(const std::vector<model::Member>& members) {
  const auto learner = std::ranges::find_if(members, &model::Member::is_learner);
  if (learner != members.end()) return propose({ChangeKind::kPromote, learner->id, {}, {}, {}});
  if (only_lost_ && members.size() >= founders_) return;
  if (members.size() <= founders_) return add();
  propose({ChangeKind::kRemove, members[random_.below(members.size())].id, {}, {}, {}});
}

void Membership::add() {
  const MemberId id(random_.next() >> 1);
  propose({ChangeKind::kAddLearner, id, {url_of_added_member(id)}, {}, {}});
}

void Membership::propose(model::MembershipChange change) {
  Machine* machine = world_.any_up(random_);
  world_.trace.note("change", {static_cast<int64_t>(change.kind)});
  // Without the guards, as with --strict-reconfig-check=false, more of the changes reach Raft.
  const bool guarded = !over_ && random_.chance(30);
  machine->arrive([machine, guarded, change = std::move(change)]() mutable {
    if (guarded) {
      return machine->cluster().change_members(std::move(change),
                                               [](const model::MembersReply&) {});
    }
    model::Command command;
    command.body = std::move(change);
    machine->store().propose(std::move(command), [](const model::Reply&) {});
  });
}

}  // namespace keelson::sim
