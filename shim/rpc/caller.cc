#include "shim/rpc/caller.h"

#include <memory>
#include <optional>
#include <utility>

#include "shim/auth/authenticator.h"

namespace keelson::rpc {

auth::Credentials credentials_of(const transport::Call& call) {
  auth::Credentials credentials{std::nullopt, call.peer().common_name};
  for (const auto& [key, value] : call.metadata()) {
    const std::string_view name = key;
    if (name == "token") return {value, {}};
    if (name == "authorization" && !credentials.token) credentials.token = value;
    if (name == "grpcgateway-accept") credentials.common_name = {};
  }
  return credentials;
}

auth::Identity identify(const ServiceContext& context, const transport::Call& call,
                        auth::Requirement requirement) {
  if (context.authenticator != nullptr) [[likely]]
    return context.authenticator->identify(credentials_of(call), requirement);
  return {.error = context.store.auth_required() ? model::Error::kUserEmpty : model::Error::kNone};
}

std::string_view init_command(model::Command& command, const transport::CallPtr& call,
                              const auth::Identity& identity, std::string&& message) {
  const size_t size = message.size();
  command.storage = std::make_unique<std::string>(std::move(message));
  if (!identity.user.empty()) command.storage->append(identity.user);
  const std::string_view stored = *command.storage;
  command.requester = call;
  command.caller = identity.caller(&call->peer());
  command.caller.user = stored.substr(size);
  return stored.substr(0, size);
}

}  // namespace keelson::rpc
