// The components that serve operators: quotas, backups, diagnostics, the console, and the
// extension of another program. Main thread only.
#pragma once

#include <functional>

#include "api/base/status.h"
#include "shim/main/backups.h"
#include "shim/main/components.h"
#include "shim/main/console.h"
#include "shim/main/diagnostics.h"
#include "shim/main/extension.h"
#include "shim/rpc/backup_service.h"

namespace keelson::main {

class Operations {
 public:
  // Registers methods, metrics and event sinks. REQUIRES: the store has not started.
  explicit Operations(const Components& components)
      : quotas_(components.quotas),
        metrics_hide_tenants_(components.metrics_hide_tenants()),
        store_(components.store),
        backups_(components),
        diagnostics_(components, backups_),
        console_(components, diagnostics_, backups_) {
    components.sinks.add(quotas_);
    rpc::add_backup_methods(components.methods, components.context, backups_);
    extension_ = make_extension(components);
  }

  // Before the store starts, so that a mistake in the flags does not cost a recovery.
  absl::Status open() {
    KEELSON_RETURN_IF_ERROR(extension_.status());
    KEELSON_RETURN_IF_ERROR(quotas_.load(metrics_hide_tenants_));
    KEELSON_RETURN_IF_ERROR(backups_.open());
    return console_.listen();
  }
  // Once the store has recovered.
  void start() {
    quotas_.start(store_.state_reader(), store_.store());
    backups_.on_recovered();
    diagnostics_.start();
    console_.start();
  }
  // Start them just before the first client is served.
  Backups& backups() { return backups_; }
  // Before the store stops. Idempotent.
  void stop() {
    if (extension_.ok()) (*extension_)->stop();
    console_.stop();
    diagnostics_.stop();
    backups_.stop();
    quotas_.stop();
  }

 private:
  quota::Quotas& quotas_;
  const std::function<bool()> metrics_hide_tenants_;
  store::RunningStore& store_;
  Backups backups_;
  Diagnostics diagnostics_;
  Console console_;
  absl::StatusOr<std::unique_ptr<Extension>> extension_;
};

}  // namespace keelson::main
