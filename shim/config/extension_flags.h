// The flags that a program has beyond those of `keelson`. Such a program replaces this function at
// link time, along with shim/main/extension.h.
#pragma once

#include <span>

#include "shim/config/flag_table.h"

namespace keelson::config {

std::span<const FlagSpec> extension_flags();

}  // namespace keelson::config
