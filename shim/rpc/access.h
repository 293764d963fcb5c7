// Which requests are served while auth is enabled. Deny by default: a method needs an authenticated
// user unless it is listed here. Thread-safe.
#pragma once

#include <string_view>

#include "api/model/errors.h"
#include "api/model/store.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

enum class AccessRule {
  kAuthenticated,  // checked when the call begins, and again for each message of a stream
  kPublic,
  kPerWatch,  // as in etcd: the stream and its watches stay, each new watch is checked
};

AccessRule access_rule(std::string_view path);

// kNone if auth is not required or the call has valid credentials, else etcd's error. This version
// issues no tokens and maps no certificate to a user, so no credentials are valid.
model::Error authenticate(const model::Store& store, const transport::Call& call);

}  // namespace keelson::rpc
