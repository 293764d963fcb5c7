// Faults on purpose (docs/experiments.md): loads the rule file, follows its changes, and applies it
// to the calls of clients. It sits in front of the services, so it is the same on every backend.
// Main thread only.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "api/base/executor.h"
#include "api/base/runtime.h"
#include "api/base/waiter.h"
#include "shim/config/reloaded_file.h"
#include "shim/lab/injector.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::lab {

class Faults {
 public:
  // `services` and `runtime` outlive this object, which outlives the last call of a client.
  Faults(const std::string& file, rpc::ServiceContext& services, const base::Runtime& runtime);
  ~Faults() { stop(); }

  // Reads the file, and replaces the KV and Watch methods. An error is worded for the operator.
  absl::Status start(transport::MethodTable& methods);
  // Fails the requests that are still delayed, and ends all rules. Idempotent.
  void stop();

 private:
  absl::Status use(const absl::StatusOr<std::string>& text);
  void reload();

  rpc::ServiceContext& services_;
  const base::Runtime& runtime_;
  config::ReloadedFile file_;  // polled by the thread
  Injector injector_;
  base::Executor timers_;
  base::Waiter waiter_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::lab
