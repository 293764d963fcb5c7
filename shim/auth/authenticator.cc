#include "shim/auth/authenticator.h"

#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/model/auth.h"
#include "api/model/job_error.h"
#include "shim/auth/token_provider.h"

namespace keelson::auth {
namespace {

using model::Error;

// bcrypt can take this many cores from the requests of clients that have logged in.
constexpr size_t kPasswordThreads = 4;
// Well below the two seconds that etcdctl allows a login.
constexpr base::Duration kPasswordOverloadWait = std::chrono::milliseconds(250);

std::string_view without_scheme(std::string_view token) {
  constexpr std::string_view kScheme = "Bearer ";
  return token.starts_with(kScheme) ? token.substr(kScheme.size()) : token;
}

// What etcd logs in place of a token.
std::string fingerprint(std::string_view token, base::Digests& digests) {
  const std::unique_ptr<base::Sha256> digest = digests.sha256();
  digest->update(token);
  const std::array<char, 32> sum = digest->finish();
  return base::hex_bytes({sum.data(), 6});
}

}  // namespace

struct Authenticator::Lookup {
  Credentials credentials;
  Requirement requirement;
  RequestBudget::Reservation reservation;
  base::Done<Identity> done;
  bool confirm;

  std::string_view token() const { return without_scheme(credentials.token.value_or("")); }
  void fail(Error error) { std::move(done)({.error = error}); }
};

Authenticator::Authenticator(Options options, const base::Runtime& runtime)
    : options_(std::move(options)),
      runtime_(runtime),
      local_tokens_(options_.auth_token_ttl, runtime.clock),
      lookups_(runtime.threads, runtime.clock, {.name = "auth"}),
      passwords_(runtime.threads, runtime.clock,
                 {.name = "bcrypt",
                  .max_threads = kPasswordThreads,
                  .newest_first_after = kPasswordOverloadWait}) {
  const absl::Status loaded = load_provider();
  if (loaded.ok()) return;
  invalid_options_ = true;
  KEELSON_LOG(runtime_.logger, kError,
              "invalid --auth-token; logins and tokens are rejected until it is corrected",
              {"error", base::error_text(loaded)});
}

Authenticator::~Authenticator() = default;

absl::Status Authenticator::load_provider() {
  KEELSON_ASSIGN_OR_RETURN(const TokenOptions tokens,
                           load_token_options(options_.auth_token, runtime_.files));
  if (tokens.type == TokenOptions::Type::kSimple) {
    provider_ = make_simple_provider(options_.auth_token_ttl, runtime_.clock);
  } else if (tokens.type == TokenOptions::Type::kJwt) {
    KEELSON_ASSIGN_OR_RETURN(provider_, make_jwt_provider(tokens, runtime_.clock));
  }
  warn_about(tokens);
  return absl::OkStatus();
}

// Options that etcd accepts, but with which a client that has a password fails.
void Authenticator::warn_about(const TokenOptions& tokens) {
  base::Logger& logger = runtime_.logger;
  if (!tokens.unknown.empty())
    KEELSON_LOG(logger, kWarn, "unknown JWT options", {"keys", tokens.unknown});
  if (!provider_) {
    KEELSON_LOG(logger, kWarn, "--auth-token is empty, so nobody can log in with a password");
  } else if (provider_->verify_only()) {
    KEELSON_LOG(logger, kWarn,
                "--auth-token has no priv-key, so nobody can log in with a password");
  } else if (tokens.type == TokenOptions::Type::kJwt && tokens.ttl <= std::chrono::seconds(1)) {
    KEELSON_LOG(logger, kWarn, "the ttl of --auth-token is so short that tokens may expire at once",
                {"ttl", tokens.ttl});
  }
}

model::SimpleTokens* Authenticator::simple_tokens() {
  return provider_ ? provider_->simple_tokens() : nullptr;
}

void Authenticator::stop() {
  lookups_.stop();
  passwords_.stop();
}

Error Authenticator::find_token(std::string_view token, bool status_only, Identity& out) {
  // The revision is read first: a change that revokes the token meanwhile also outdates it.
  const uint64_t revision = store_->auth_revision();
  if (provider_ && provider_->find(token, revision, out)) return Error::kNone;
  std::optional<LocalTokens::Grant> grant = local_tokens_.find(token, revision);
  if (!grant) return Error::kInvalidAuthToken;
  if (grant->unconfirmed) {
    // The client logs in again, and its password is then checked against the cluster's state.
    if (grant->outage != ended_outages_ || store_->status().leader != MemberId())
      return Error::kInvalidAuthToken;
    if (!status_only) return Error::kNoLeader;
  }
  out.user = std::move(grant->user);
  out.auth_revision = revision;
  return Error::kNone;
}

Identity Authenticator::identify(const Credentials& credentials, Requirement requirement) {
  Identity identity;
  const std::string_view token = without_scheme(credentials.token.value_or(""));
  if (!store_->auth_required()) {
    identity.ahead = !token.empty() && provider_ && provider_->is_ahead(token, *store_);
    // The token is not ahead either if AuthEnable and the login have been applied meanwhile.
    if (identity.ahead || !store_->auth_required()) return identity;
  }
  if (credentials.token) {
    identity.error = find_token(token, credentials.status_only, identity);
    if (identity.error != Error::kNone) return identity;
  } else if (options_.client_cert_auth && !credentials.common_name.empty()) {
    identity.user = credentials.common_name;
    identity.auth_revision = model::kAnyAuthRevision;
  }
  if (requirement != Requirement::kNothing && identity.user.empty()) {
    identity.error = Error::kUserEmpty;
  } else if (requirement == Requirement::kRoot) {
    identity.error = store_->auth_rules()->check_admin(identity.caller());
  }
  return identity;
}

void Authenticator::resolve(const Credentials& credentials, Requirement requirement, size_t bytes,
                            base::Done<Identity> done, bool confirm) {
  bytes += credentials.token.value_or("").size();
  auto lookup = std::make_unique<Lookup>(
      Lookup{credentials, requirement, lookup_budget_.reserve(bytes), std::move(done), confirm});
  if (!lookup->reservation) return lookup->fail(Error::kRequestTooManyRequests);
  lookups_.post([this, lookup = std::move(lookup)](base::JobStatus status) mutable {
    if (status != base::JobStatus::kRun) return lookup->fail(model::error_of(status));
    if (provider_) provider_->verify(lookup->token());
    Identity identity = identify(lookup->credentials, lookup->requirement);
    if (identity.accepted() && !lookup->confirm)
      return std::move(lookup->done)(std::move(identity));
    if (!identity.accepted() && store_->status().leader == MemberId())
      return finish(*lookup, Error::kNoLeader);
    catch_up(std::move(lookup));
  });
}

// Another member may have acknowledged a login or an auth change that is not applied here.
void Authenticator::catch_up(std::unique_ptr<Lookup> lookup) {
  store_->read_barrier([this, lookup = std::move(lookup)](Error error) mutable {
    // The request's handler must not run on the store's threads.
    lookups_.post([this, error, lookup = std::move(lookup)](base::JobStatus status) {
      if (status != base::JobStatus::kRun) return lookup->fail(model::error_of(status));
      finish(*lookup, error);
    });
  });
}

void Authenticator::finish(Lookup& lookup, Error barrier_error) {
  Identity identity = identify(lookup.credentials, lookup.requirement);
  if (lookup.confirm && identity.error == Error::kNone && barrier_error != Error::kNone)
    return lookup.fail(barrier_error);
  if (identity.error == Error::kInvalidAuthToken) {
    // The token may be valid: the client should try another member, not log in again.
    if (barrier_error != Error::kNone && provider_ &&
        provider_->is_ahead(lookup.token(), *store_)) {
      return lookup.fail(barrier_error);
    }
    KEELSON_LOG(runtime_.logger, kWarn, "invalid auth token",
                {"token-fingerprint", fingerprint(lookup.token(), runtime_.digests)});
  }
  std::move(lookup.done)(std::move(identity));
}

void Authenticator::require_root(std::string token, base::Done<Error> done) {
  auto owned = std::make_unique<std::string>(std::move(token));
  const Credentials credentials{*owned, {}};
  resolve(credentials, Requirement::kRoot, 0,
          [keep = std::move(owned), done = std::move(done)](const Identity& identity) mutable {
            std::move(done)(identity.error);
          });
}

}  // namespace keelson::auth
