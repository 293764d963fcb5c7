// The claims of etcd's JSON Web Tokens: username, revision and exp. Pure. Times are Unix times.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "api/base/clock.h"
#include "shim/auth/token_table.h"

namespace keelson::auth {

// A JSON object. The expiry is rounded down to seconds. REQUIRES: the user is valid UTF-8.
std::string encode_claims(const Claims& claims);

// Does NOT check the signature. Empty if the token is malformed or over 8 KiB, names another
// algorithm than `sign_method`, lacks a claim, has expired or is not valid yet.
std::optional<Claims> unverified_claims(std::string_view token, const std::string& sign_method,
                                        base::Duration now);

}  // namespace keelson::auth
