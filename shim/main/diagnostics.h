// Connects shim/diagnostics to a server. Called on the main thread, except for reports().
#pragma once

#include <memory>
#include <vector>

#include "api/model/backup.h"
#include "shim/config/config.h"
#include "shim/diagnostics/reports.h"
#include "shim/main/components.h"

namespace keelson::diagnostics {
class MemberReports;
}

namespace keelson::main {

// The notes that the doctor reports.
std::vector<diagnostics::Finding> config_findings(const std::vector<config::Note>& notes);

// Logs what the doctor would say about the certificates: a client that rejects one cannot ask it.
void warn_about_certificates(const Startup& startup, base::FileSystem& files, base::Clock& clock,
                             base::Logger& logger);

// Constructed before the store starts, and destroyed after it and the servers have stopped.
class Diagnostics {
 public:
  // `backups` need not be usable before start().
  Diagnostics(const Components& components, model::Backups& backups);
  ~Diagnostics();

  void start();  // the store has recovered
  // The store is about to stop; start() may not have been called. All callbacks of reports() have
  // run when it returns.
  void stop();

  // Thread-safe, and valid as long as this object.
  diagnostics::Reports& reports();

 private:
  const std::unique_ptr<diagnostics::MemberReports> reports_;
};

}  // namespace keelson::main
