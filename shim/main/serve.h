// The wiring of one server: every component is named here and handed what it needs.
#pragma once

#include <functional>
#include <string_view>

#include "absl/status/status.h"
#include "shim/main/startup.h"

namespace keelson::main {

// What the process does around serving, called on the main thread in this order.
struct Lifecycle {
  // Finds the initial members. May block: probes are served meanwhile.
  std::function<absl::Status(Startup&)> discover;
  std::function<void()> before_ready;  // the member is published, clients are not yet served
  // Clients are served, but cannot use the member. `ready` may follow later, on another thread.
  std::function<void(std::string_view cause)> not_ready;
  std::function<void()> ready;          // clients are served
  std::function<void()> wait_for_stop;  // returns when it is time to close
};

// Starts, serves until `wait_for_stop` returns, and closes in etcd's order. Called on the main
// thread. Returns OK after a clean shutdown, or the reason why the server could not start.
absl::Status serve(Startup startup, const Runtime& runtime, const Lifecycle& lifecycle);

}  // namespace keelson::main
