#include "shim/rpc/access.h"

namespace keelson::rpc {

AccessRule access_rule(std::string_view path) {
  if (path.starts_with("/grpc.health.v1.Health/")) return AccessRule::kPublic;
  if (path == "/etcdserverpb.Watch/Watch") return AccessRule::kPerWatch;
  return AccessRule::kAuthenticated;
}

model::Error authenticate(const model::Store& store, const transport::Call& call) {
  if (!store.auth_required()) [[likely]]
    return model::Error::kNone;
  const bool has_token = !call.header("token").empty() || !call.header("authorization").empty();
  return has_token ? model::Error::kInvalidAuthToken : model::Error::kUserEmpty;
}

}  // namespace keelson::rpc
