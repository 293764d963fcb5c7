// Signatures of JSON Web Tokens, with one method and one key.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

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
  std::optional<std::string> sign(const std::string& claims) const;
  // Checks only the signature, with this signer's method whatever the token's header says.
  // REQUIRES: `token` has three parts.
  bool verify(const std::string& token) const;

 protected:
  explicit JwtSigner(std::string_view name) : name_(name) {}  // of the method; a literal

 private:
  virtual std::string signature_of(std::string_view text) const = 0;  // "" if the library fails
  virtual bool matches(std::string_view text, std::string signature) const = 0;

  const std::string_view name_;
};

}  // namespace keelson::auth
