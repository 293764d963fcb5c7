#include "cli/commands/runtime.h"

#include "shim/os/process.h"

namespace keelson::cli {

absl::Status Runtime::start() {
  os::LogOptions log;
  log.level = base::LogLevel::kWarn;
  log.console = true;
  log.outputs = {"stderr"};
  return base::to_status(os::make_logger(log, clock_, logger_));
}

std::string process_environment(const std::string& name) {
  return os::find_variable(name).value_or("");
}

}  // namespace keelson::cli
