// What StoreStatus::errors says about a member's disk.
#pragma once

#include <string_view>

namespace keelson::model {

inline constexpr std::string_view kDiskFullFault = "keelson: the disk is full";
// The member is not ready, although its requests may still succeed through the others' disks.
inline constexpr std::string_view kDiskStalledFault = "keelson: the disk has stalled";

}  // namespace keelson::model
