// The parts of Authenticator that run bcrypt.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/model/auth.h"
#include "shim/auth/authenticator.h"
#include "shim/auth/password.h"
#include "shim/auth/token_provider.h"

namespace keelson::auth {
namespace {

using model::Error;

constexpr size_t kMaxLoggedNameBytes = 256;  // anonymous clients choose the name

Error check_password(const std::optional<model::UserInfo>& user, const std::string& password) {
  if (user && user->no_password) return Error::kNoPasswordUser;
  return user && password_matches(password, user->password_hash) ? Error::kNone
                                                                 : Error::kAuthFailed;
}

bool has_hash(const model::AuthRules& rules, const std::string& name, const std::string& hash) {
  const std::optional<model::UserInfo> user = rules.find_user(name);
  return user && user->password_hash == hash;
}

}  // namespace

struct Authenticator::Login {
  PasswordRequest request;
  WorkQueue::Reservation reservation;
  base::Done<model::Reply> done;

  void fail(Error error) { std::move(done)(model::Reply::failed(error)); }
};

void Authenticator::login(PasswordRequest request, base::Done<model::Reply> done) {
  const size_t bytes = request.user.size() + request.password.size();
  auto attempt = std::make_unique<Login>(
      Login{std::move(request), passwords_.reserve(bytes), std::move(done)});
  if (!attempt->reservation) return attempt->fail(Error::kRequestTooManyRequests);
  store_->read_barrier([this, attempt = std::move(attempt)](Error error) mutable {
    if (error != Error::kNone) return attempt->fail(error);
    queue_login(std::move(attempt));
  });
}

void Authenticator::queue_login(std::unique_ptr<Login> attempt) {
  if (!store_->auth_required()) return attempt->fail(Error::kAuthNotEnabled);
  if (!provider_)
    return attempt->fail(invalid_options_ ? Error::kBadTokenOptions : Error::kAuthFailed);
  passwords_.post([this, attempt = std::move(attempt)](Error stopped) mutable {
    if (stopped != Error::kNone) return attempt->fail(stopped);
    if (attempt->request.cancelled()) return attempt->fail(Error::kCanceled);
    check_login(std::move(attempt));
  });
}

void Authenticator::check_login(std::unique_ptr<Login> attempt) {
  const std::string name = attempt->request.user;
  const std::optional<model::UserInfo> user = store_->auth_rules()->find_user(name);
  if (const Error error = check_password(user, attempt->request.password); error != Error::kNone) {
    KEELSON_LOG(runtime_.logger, kWarn, "invalid authentication was requested",
                {"user", name.substr(0, kMaxLoggedNameBytes)}, {"error", text_of(error)});
    return attempt->fail(error);
  }
  const auto rules = store_->auth_rules();
  if (!rules->enabled()) return attempt->fail(Error::kAuthNotEnabled);
  auto issued = [this, checked = user->password_hash,
                 attempt = std::move(attempt)](model::Reply reply) mutable {
    // A password change during bcrypt came too early to revoke this token, so nobody gets it.
    if (reply.error == Error::kNone &&
        !has_hash(*store_->auth_rules(), attempt->request.user, checked)) {
      return queue_login(std::move(attempt));
    }
    std::move(attempt->done)(std::move(reply));
  };
  provider_->issue(name, rules->revision(), *store_, std::move(issued));
}

void Authenticator::hash(PasswordRequest request, base::Done<HashedPassword> done) {
  const Error invalid = check_new_password(request.password);
  if (invalid != Error::kNone) return std::move(done)({invalid});
  WorkQueue::Reservation reservation = passwords_.reserve(request.user.size());
  if (!reservation) return std::move(done)({Error::kRequestTooManyRequests});
  passwords_.post([this, request = std::move(request), keep = std::move(reservation),
                   done = std::move(done)](Error stopped) mutable {
    if (stopped != Error::kNone) return std::move(done)({stopped});
    if (request.cancelled()) return std::move(done)({Error::kCanceled});
    const std::optional<std::string> hashed = hash_password(request.password, options_.bcrypt_cost);
    if (!hashed) return std::move(done)({Error::kAuthCryptoFailed});
    std::move(done)({Error::kNone, absl::Base64Escape(*hashed)});
  });
}

}  // namespace keelson::auth
