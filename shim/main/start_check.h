// Gathers what a start can know about its store, and applies start_rule.h whenever it has learned
// more. The errors are FailedPrecondition, and worded for the operator.
#pragma once

#include <atomic>

#include "absl/status/status.h"
#include "api/model/store.h"
#include "shim/main/backups.h"
#include "shim/main/start_rule.h"
#include "shim/main/startup.h"

namespace keelson::main {

// For the main thread, in the order of the methods. They block.
class StartCheck {
 public:
  // Both outlive it. REQUIRES: locate_store() and the discovery have run.
  StartCheck(const Startup& startup, const Runtime& runtime);

  // Before the log is opened.
  absl::Status check_directory();
  // As sql::SqlOptions::admit.
  absl::Status check_database(const sql::FoundStore& found);
  // As sql::SqlOptions::may_remember, so for any thread. A store that is refused after it was
  // opened must not take the place of the remembered one.
  bool may_remember_database() const { return may_remember_database_; }
  // Once the store has recovered, and before it serves. If the operator has accepted an SQL store,
  // its revision is bumped here.
  absl::Status check_backups(Backups& backups, model::Store& store);

 private:
  bool owns_directory() const;
  sql::SavedPosition read_own_position() const;
  void look_at_native_store();
  absl::Status judge();
  absl::Status bump_revision(model::Store& store) const;

  const Startup& startup_;
  const Runtime& runtime_;
  StartFacts facts_;
  std::atomic<bool> may_remember_database_ = false;
};

}  // namespace keelson::main
