// Signatures of JSON Web Tokens, with one method and one key. libjwt provides HS*, RS* and ES*;
// it lacks PS* and EdDSA, which OpenSSL provides.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "shim/auth/token_options.h"

namespace keelson::auth {

// Thread-safe. A call can take milliseconds: never make one on an I/O thread.
class JwtSigner {
 public:
  // Fails if the method is unknown, or the keys are missing, malformed, of another type or no pair.
  static absl::StatusOr<std::unique_ptr<JwtSigner>> make(const TokenOptions& options);
  virtual ~JwtSigner() = default;

  // The token for a JSON object; empty if the library fails. REQUIRES: there is a private key.
  virtual std::optional<std::string> sign(const std::string& claims) const = 0;
  // Checks only the signature. REQUIRES: `token` has three parts, and its header names the method.
  virtual bool verify(const std::string& token) const = 0;
};

}  // namespace keelson::auth
