// What a program adds to the server. `keelson` adds nothing, and `keelson-lab` replaces
// make_extension() at link time. Main thread only.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "shim/main/components.h"

namespace keelson::main {

class Extension {
 public:
  virtual ~Extension() = default;
  // Before the store stops. Idempotent.
  virtual void stop() {}
};

// May replace the methods. An error ends the start, and is worded for the operator.
// REQUIRES: the services have been added, and the store has not started.
absl::StatusOr<std::unique_ptr<Extension>> make_extension(const Components& components);

}  // namespace keelson::main
