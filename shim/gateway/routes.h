// The gateway's paths and the RPCs behind them.
#pragma once

#include <google/protobuf/descriptor.h>

#include <string_view>
#include <vector>

namespace keelson::gateway {

struct Route {
  std::string_view path;  // after "/v3" or "/v3beta"
  const google::protobuf::MethodDescriptor* rpc;
};

// All of etcd's routes. Thread-safe.
std::vector<Route> all_routes();

}  // namespace keelson::gateway
