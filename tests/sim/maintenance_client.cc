#include "tests/sim/maintenance_client.h"

#include <chrono>
#include <utility>

namespace keelson::sim {

void MaintenanceClient::think() {
  world_.time.after(std::chrono::milliseconds(random_.between(1, 2000)), [this] {
    if (stopped_) return;
    if (Machine* machine = world_.any_up(random_)) {
      machine->arrive([this, machine] {
        random_.chance(50) ? ask_for_hashes(*machine) : take_memory(*machine);
      });
    }
    think();
  });
}

// The second has to wait if the first leaves rows to be removed.
void MaintenanceClient::ask_for_hashes(Machine& machine) {
  for (int i = 0; i < 2; ++i) {
    ++world_.unanswered;
    machine.store().hash_kv(0, [this](const model::HashReply&) { --world_.unanswered; });
  }
}

void MaintenanceClient::take_memory(Machine& machine) {
  const std::shared_ptr<base::MemoryBudget>& budget = machine.memory_budget();
  if (budget == nullptr) return;
  auto held = std::make_shared<base::Reservation>(budget->overdraw(budget->capacity()));
  world_.time.after(std::chrono::milliseconds(random_.between(1, 500)),
                    [&machine, held] { machine.arrive([held] { held->reset(); }); });
}

}  // namespace keelson::sim
