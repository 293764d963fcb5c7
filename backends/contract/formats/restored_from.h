// The row by which a restored store knows the backups that it came from.
#pragma once

#include <string_view>

namespace keelson::backends {

// Of bucket `cluster`; the value is the name of a timeline. etcd and older releases ignore it.
inline constexpr std::string_view kRestoredFromKey = "keelsonRestoredFrom";

}  // namespace keelson::backends
