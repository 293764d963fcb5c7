// What a request presents, and the user that it stands for.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/base/peer.h"
#include "api/model/caller.h"
#include "api/model/errors.h"

namespace keelson::auth {

struct Credentials {
  std::optional<std::string_view> token;  // with or without "Bearer "; takes precedence
  std::string_view common_name;           // of a verified client certificate
  // The request changes nothing, and its response has no key or value, only the member's status.
  bool status_only = false;
};

// What credentials must prove while auth is enabled. An invalid token always fails.
enum class Requirement { kNothing, kUser, kRoot };

struct Identity {
  model::Error error = model::Error::kNone;
  // The token is newer than this member's state.
  bool ahead = false;
  std::string user = {};  // empty for an anonymous request, and while auth is disabled
  uint64_t auth_revision = 0;
  std::string_view simple_token = {};  // points into the credentials

  // False if the outcome may change once the token is verified or this member has caught up.
  bool accepted() const { return error == model::Error::kNone && !ahead; }
  // Points into this object.
  model::Caller caller(const base::Peer* peer = nullptr) const {
    return {peer, user, auth_revision, simple_token};
  }
};

}  // namespace keelson::auth
