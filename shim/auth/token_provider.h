// Issues and recognises the tokens of one type, as --auth-token selects it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/done.h"
#include "api/model/store.h"
#include "shim/auth/identity.h"
#include "shim/auth/token_options.h"

namespace keelson::auth {

// Thread-safe. Only verify() and issue() are too slow for an I/O thread.
class TokenProvider {
 public:
  virtual ~TokenProvider() = default;

  // Fills in the user of a known, valid token, or returns false. `auth_revision` is the store's.
  virtual bool find(std::string_view token, uint64_t auth_revision, Identity& out) = 0;
  // Makes a token known to find() if it proves its own validity.
  virtual void verify(std::string_view) {}
  // Whether the token claims to be from a state that `store` has not reached.
  virtual bool is_ahead(std::string_view token, model::Store& store) = 0;
  // The reply's body is that of an AuthenticateResponse. REQUIRES: the password was checked.
  virtual void issue(const std::string& user, uint64_t auth_revision, model::Store& store,
                     base::Done<model::Reply> done) = 0;
  // A valid token of the user from a login at or before `applied`, renewed; "" if there is none.
  virtual std::string logged_token(std::string_view /*user*/, Index /*applied*/) { return ""; }
  virtual bool verify_only() const { return false; }  // issue() always fails
  // For the store to update; null if the tokens do not come from the log.
  virtual model::SimpleTokens* simple_tokens() { return nullptr; }
};

// The secret part of a simple token; empty if there is no randomness.
std::optional<std::string> random_token_prefix();
// The reply to a login that writes no log entry.
model::Reply token_reply(const std::string& token, model::Store& store);

// Random tokens that reach the other members in a log entry. One expires on a member after `ttl`
// without a use there.
std::unique_ptr<TokenProvider> make_simple_provider(base::Duration ttl, const base::Clock& clock);
// Errors as for JwtSigner::make().
absl::StatusOr<std::unique_ptr<TokenProvider>> make_jwt_provider(const TokenOptions& options,
                                                                 const base::Clock& clock);

}  // namespace keelson::auth
