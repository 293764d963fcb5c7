// Connects shim/console to a server. Called on the main thread.
#pragma once

#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "api/model/backup.h"
#include "shim/main/components.h"
#include "shim/main/diagnostics.h"
#include "shim/transport/server.h"

namespace keelson::console {
class Console;
}

namespace keelson::main {

// Does nothing without --listen-console-urls.
class Console {
 public:
  Console(const Components& components, Diagnostics& diagnostics, model::Backups& backups);
  ~Console();

  absl::Status listen();  // before the store starts
  void start();           // the store has recovered
  void stop();            // the store is about to stop; start() may not have been called

 private:
  const Components components_;
  std::unique_ptr<console::Console> console_;
  // A request does not tell its listener, so those on loopback have a server of their own.
  std::vector<std::unique_ptr<transport::Server>> servers_;
};

}  // namespace keelson::main
