// The user behind a call. Thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "api/model/requests.h"
#include "shim/auth/identity.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// Valid for as long as the call. As in etcd, the token is the metadata `token` or else
// `authorization`, and the certificate does not count for a call from the JSON gateway.
auth::Credentials credentials_of(const transport::Call& call);

// See auth::Authenticator::identify(). A valid token may be unknown until it has passed a gate.
auth::Identity identify(const ServiceContext& context, const transport::Call& call,
                        auth::Requirement requirement = auth::Requirement::kUser);

// Sets the command's caller, requester and storage, and returns the stored message. The command
// does not refer to `identity`.
std::string_view init_command(model::Command& command, const transport::CallPtr& call,
                              const auth::Identity& identity, std::string&& message);

}  // namespace keelson::rpc
