// What the unary methods of all services share.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "api/model/kv_codec.h"
#include "shim/rpc/access.h"
#include "shim/rpc/answer.h"
#include "shim/rpc/caller.h"
#include "shim/rpc/context.h"
#include "shim/rpc/scheduled.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// Runs on an I/O thread or the `auth` thread. The identity has passed the method's AccessRule.
using UnaryFunction = std::function<void(ServiceContext&, transport::CallPtr&&,
                                         std::string&& message, const auth::Identity&)>;

// Registers `run` for a method of one message in and one out. `lists`: as Method::may_list.
void add_unary(transport::MethodTable& table, ServiceContext& context, MethodPath path,
               UnaryFunction run, bool (*lists)(std::string_view message) = nullptr);

// Whether a message without fields of its own is a protobuf message at all.
bool well_formed(std::string_view message);

// Identity::error, except that etcd needs no user for a transaction that names no key.
model::Error credential_error(const auth::Identity& identity, const model::Command& command);

// The way of every command: the message becomes the command's storage and its views the body;
// `check` looks at the request's own fields; the store's reply is the answer.
template <class Request, model::Error (*Check)(const Request&, const ServiceContext&)>
void propose(ServiceContext& context, transport::CallPtr call, std::string message,
             const auth::Identity& identity) {
  model::Command command;
  const std::string_view stored = init_command(command, call, identity, std::move(message));
  Request& request = command.body.emplace<Request>();
  if (!model::decode(stored, request)) {
    return fail(*call, model::Error::kMalformedRequest);
  }
  if (model::Error error = Check(request, context); error != model::Error::kNone) {
    return fail(*call, error);
  }
  if (model::Error error = credential_error(identity, command); error != model::Error::kNone) {
    return fail(*call, error);
  }
  schedule_command(context, std::move(call), std::move(command));
}

// For requests whose fields are all checked at apply.
template <class Request>
model::Error no_check(const Request&, const ServiceContext&) {
  return model::Error::kNone;
}

}  // namespace keelson::rpc
