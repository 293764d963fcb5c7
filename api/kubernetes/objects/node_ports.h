// The bitmap in which kube-apiserver records the node ports that Services use. Pure, and safe for
// arbitrary input.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace keelson::kubernetes {

// Below kube-apiserver's --etcd-prefix.
inline constexpr std::string_view kNodePortsKey = "ranges/servicenodeports";

// The value in which these ports are taken too, except for those outside its range. It is `stored`
// itself if all are taken already. Nothing unless `stored` is a RangeAllocation of ports in
// Protobuf.
std::optional<std::string> take_node_ports(std::string_view stored, std::span<const int64_t> ports);

}  // namespace keelson::kubernetes
