#include "shim/config/extension_flags.h"

namespace keelson::config {

[[gnu::weak]] std::span<const FlagSpec> extension_flags() {
  return {};
}

}  // namespace keelson::config
