// Numbers without a unit in the configuration file. They mean what they mean to etcd, so a duration
// is in nanoseconds; one that only makes sense in a larger unit is a mistake. Pure.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "shim/config/flag_table.h"

namespace keelson::config {

// OutOfRange, with the valid forms, if `number` is positive and too small to be meant.
absl::Status check_bare_number(const FlagSpec& spec, int64_t number);

}  // namespace keelson::config
