#include "shim/config/extension_flags.h"

namespace keelson::config {

std::span<const FlagSpec> extension_flags() {
  return {};
}

}  // namespace keelson::config
