// Whether the key ranges that a user was granted permit a requested range, by etcd's rules.
#pragma once

#include <span>

#include "api/model/key_range.h"

namespace keelson::engine {

// True if the union of `granted` contains `requested`. Pure.
// REQUIRES: `granted` is in the order of the user's roles and of each role's permissions.
bool covers(std::span<const model::KeyRange> granted, const model::KeyRange& requested);

}  // namespace keelson::engine
