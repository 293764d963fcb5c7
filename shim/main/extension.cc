#include "shim/main/extension.h"

namespace keelson::main {

[[gnu::weak]] absl::StatusOr<std::unique_ptr<Extension>> make_extension(const Components&) {
  return std::make_unique<Extension>();
}

}  // namespace keelson::main
