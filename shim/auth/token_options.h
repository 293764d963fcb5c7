// The value of --auth-token, with etcd's syntax: "simple", or "jwt,NAME=VALUE,...".
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/file.h"

namespace keelson::auth {

struct TokenOptions {
  enum class Type { kNone, kSimple, kJwt };
  Type type = Type::kNone;  // kNone: only certificates identify users
  std::string sign_method;
  std::string public_key, private_key;  // the files' contents
  base::Duration ttl = std::chrono::minutes(5);
  std::vector<std::string> unknown;  // names of options, which are ignored
};

// Parses the flag and reads the key files.
absl::StatusOr<TokenOptions> load_token_options(const std::string& flag, base::FileSystem& files);

}  // namespace keelson::auth
