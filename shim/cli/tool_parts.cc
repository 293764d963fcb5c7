#include "shim/cli/tool_parts.h"

#include <cstdlib>

namespace keelson::main {

std::string ToolParts::start() {
  os::LogOptions log;
  log.level = base::LogLevel::kWarn;
  log.console = true;
  log.outputs = {"stderr"};
  return os::make_logger(log, clock_, logger_);
}

std::string environment(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? "" : value;
}

}  // namespace keelson::main
