// Turns passwords into tokens, and tokens and certificates into users. What a user may do with keys
// is the store's decision.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "api/base/done.h"
#include "api/base/executor.h"
#include "api/base/runtime.h"
#include "api/model/store.h"
#include "shim/auth/identity.h"
#include "shim/auth/local_tokens.h"
#include "shim/auth/request_budget.h"

namespace keelson::auth {

class TokenProvider;
struct TokenOptions;

// The flags of the same names.
struct Options {
  std::string auth_token = "simple";
  base::Duration auth_token_ttl = std::chrono::minutes(5);
  int bcrypt_cost = 10;
  bool client_cert_auth = false;
};

struct PasswordRequest {
  std::string user, password;
  std::function<bool()> cancelled;  // thread-safe; true saves the cost of bcrypt
  std::string connection = {};      // the client's address
};

struct HashedPassword {
  model::Error error = model::Error::kNone;
  std::string base64 = {};  // as etcd's requests carry it
};

// Thread-safe after set_store(); only stop() blocks. It must outlive the store. Requests that wait
// fail with kRequestTooManyRequests if too many do, with kTimeout if no thread checks the password
// in time, and with kStopped after stop().
class Authenticator {
 public:
  // Reads the key files. An invalid `auth_token` is logged, and no token is then valid: earlier
  // releases ignored that flag, and their command lines must still start.
  Authenticator(Options options, const base::Runtime& runtime);
  ~Authenticator();

  // For StoreOptions; may be null.
  model::SimpleTokens* simple_tokens();
  void set_store(model::Store& store) { store_ = &store; }
  // Ends the threads. Call it before the store or the services are destroyed.
  void stop();
  bool has_invalid_options() const { return invalid_options_; }
  // Clients must authenticate, and no token is valid. The member is then not ready.
  bool rejects_all_logins() const { return invalid_options_ && store_->auth_required(); }
  // Call it whenever StoreStatus::leader_lost has become false. It ends the restricted tokens.
  void on_leader_found() { ++ended_outages_; }

  // Decides by what this member knows now. Cheap. Unless the result is accepted(), ask resolve().
  Identity identify(const Credentials& credentials, Requirement requirement);
  // Verifies the token's signature and, if necessary, catches up with the cluster; only the
  // result's `error` then counts. `done` runs on the `auth` thread unless the queue is full or
  // stopped. `credentials` must stay valid until then; `bytes` is the memory that `done` holds.
  // With `confirm` it also catches up before it accepts, and fails if that is not possible.
  void resolve(const Credentials& credentials, Requirement requirement, size_t bytes,
               base::Done<Identity> done, bool confirm = false);
  // resolve() for a token that another member forwards.
  void require_root(std::string token, base::Done<model::Error> done);

  // The reply's body is that of an AuthenticateResponse. If the log rejects the login, the token
  // may work only on this member. If there is no leader to confirm the password, it also works only
  // for Credentials::status_only, and only until there is one.
  void login(PasswordRequest request, base::Done<model::Reply> done);
  void hash(PasswordRequest request, base::Done<HashedPassword> done);

 private:
  struct Lookup;
  struct Login;

  absl::Status load_provider();
  void warn_about(const TokenOptions& tokens);
  model::Error find_token(std::string_view token, bool status_only, Identity& out);
  void catch_up(std::unique_ptr<Lookup> lookup);
  void finish(Lookup& lookup, model::Error barrier_error);
  void queue_login(std::unique_ptr<Login> attempt);
  void check_login(std::unique_ptr<Login> attempt);
  void issue_without_log(Login& attempt);

  const Options options_;
  const base::Runtime runtime_;
  model::Store* store_ = nullptr;
  std::unique_ptr<TokenProvider> provider_;  // null: no token is valid
  LocalTokens local_tokens_;
  bool invalid_options_ = false;
  std::atomic<uint64_t> ended_outages_{0};
  // Separate, so that a burst of logins does not delay clients that have a token.
  RequestBudget lookup_budget_, password_budget_;
  base::Executor lookups_, passwords_;
};

}  // namespace keelson::auth
