#include "tests/sim/availability.h"

#include <chrono>
#include <string>

namespace keelson::sim {

namespace {
constexpr base::Duration kLongestStall = std::chrono::seconds(8);  // several split elections
}  // namespace

bool AvailabilityChecker::stalled(Progress& progress, Revision revision) const {
  if (revision != progress.revision) progress = {revision, world_.time.now()};
  return world_.time.now() - progress.since > kLongestStall;
}

void AvailabilityChecker::check_until(base::Duration end) {
  if (world_.time.now() >= end) return;
  if (stalled(cluster_, world_.truth.latest()))
    world_.trace.fault("no write succeeds, although a quorum is healthy");
  for (const auto& machine : world_.machines) {
    if (!machine->up() || machine->store().status().leader == MemberId()) {
      members_.erase(machine->number());
    } else if (stalled(members_[machine->number()], machine->store().published_revision())) {
      world_.trace.fault("member " + std::to_string(machine->number()) +
                         " reports a leader but applies nothing");
    }
  }
  world_.time.after(std::chrono::milliseconds(250), [this, end] { check_until(end); });
}

}  // namespace keelson::sim
