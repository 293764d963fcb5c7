// What the faults of requests and of watches need. Thread-safe.
#pragma once

#include <string>
#include <utility>

#include "api/base/executor.h"
#include "shim/lab/injector.h"
#include "shim/rpc/caller.h"
#include "shim/rpc/context.h"

namespace keelson::lab {

// All references outlive the last call.
struct Context {
  Caller caller_of(const transport::Call& call) const {
    const std::string& address = call.peer().address;
    std::string host = address.substr(0, address.rfind(':'));
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    return {rpc::identify(services, call).user, call.peer().common_name, std::move(host)};
  }

  rpc::ServiceContext& services;
  Injector& injector;
  base::Executor& timers;  // runs what has been delayed or held
};

}  // namespace keelson::lab
