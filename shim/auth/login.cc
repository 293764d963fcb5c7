// The parts of Authenticator that run bcrypt.
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/model/auth.h"
#include "api/model/job_error.h"
#include "shim/auth/authenticator.h"
#include "shim/auth/password.h"
#include "shim/auth/token_provider.h"

namespace keelson::auth {
namespace {

using model::Error;

constexpr size_t kMaxLoggedNameBytes = 256;  // anonymous clients choose the name
// A flood of newer requests can overtake one whose client has set no deadline.
constexpr base::Executor::Schedule kPasswordSchedule{.timeout = std::chrono::minutes(5)};

Error check_password(const std::optional<model::UserInfo>& user, const std::string& password) {
  if (user && user->no_password) return Error::kNoPasswordUser;
  return user && password_matches(password, user->password_hash) ? Error::kNone
                                                                 : Error::kAuthFailed;
}

bool is_outage(Error error) {
  return error == Error::kNoLeader || error == Error::kTimeout;
}

bool has_hash(const model::AuthRules& rules, const std::string& name, const std::string& hash) {
  const std::optional<model::UserInfo> user = rules.find_user(name);
  return user && user->password_hash == hash;
}

}  // namespace

struct Authenticator::Login {
  PasswordRequest request;
  RequestBudget::Reservation reservation;
  base::Done<model::Reply> done;
  bool unconfirmed = false;  // this member's users may be out of date
  uint64_t outage = 0;       // see LocalTokens::Grant
  // The password was checked at this auth revision, in a state at or after this index.
  uint64_t auth_revision = 0;
  Index applied = {};

  void fail(Error error) { std::move(done)(model::Reply::failed(error)); }
  // Another member may know a newer password, so an unconfirmed login is never called wrong.
  void reject(Error error) { fail(unconfirmed ? Error::kNoLeader : error); }
};

void Authenticator::login(PasswordRequest request, base::Done<model::Reply> done) {
  const size_t bytes = request.user.size() + request.password.size();
  auto attempt = std::make_unique<Login>(
      Login{std::move(request), password_budget_.reserve(bytes), std::move(done)});
  if (!attempt->reservation) return attempt->fail(Error::kRequestTooManyRequests);
  attempt->outage = ended_outages_;
  // The barrier would take longer to fail than etcdctl waits.
  attempt->unconfirmed = store_->status().leader_lost;
  if (attempt->unconfirmed) return queue_login(std::move(attempt));
  store_->read_barrier([this, attempt = std::move(attempt)](Error error) mutable {
    attempt->outage = ended_outages_;
    attempt->unconfirmed = is_outage(error) && store_->status().leader_lost;
    if (error != Error::kNone && !attempt->unconfirmed) return attempt->fail(error);
    queue_login(std::move(attempt));
  });
}

void Authenticator::queue_login(std::unique_ptr<Login> attempt) {
  if (!store_->auth_required()) return attempt->reject(Error::kAuthNotEnabled);
  if (!provider_)
    return attempt->fail(invalid_options_ ? Error::kBadTokenOptions : Error::kAuthFailed);
  if (attempt->unconfirmed && provider_->verify_only()) return attempt->fail(Error::kVerifyOnly);
  auto job = [this, attempt = std::move(attempt)](base::JobStatus status) mutable {
    if (status != base::JobStatus::kRun) return attempt->fail(model::error_of(status));
    if (attempt->request.cancelled()) return attempt->fail(Error::kCanceled);
    check_login(std::move(attempt));
  };
  passwords_.post(kPasswordSchedule, std::move(job));
}

void Authenticator::check_login(std::unique_ptr<Login> attempt) {
  const std::string name = attempt->request.user;
  const model::StoreStatus status = store_->status();
  const auto checked_rules = store_->auth_rules();
  attempt->applied = status.applied;
  attempt->auth_revision = checked_rules->revision();
  const std::optional<model::UserInfo> user = checked_rules->find_user(name);
  if (const Error error = check_password(user, attempt->request.password); error != Error::kNone) {
    KEELSON_LOG(runtime_.logger, kWarn, "invalid authentication was requested",
                {"user", name.substr(0, kMaxLoggedNameBytes)}, {"error", text_of(error)});
    return attempt->reject(error);
  }
  const auto rules = store_->auth_rules();
  if (!rules->enabled()) return attempt->reject(Error::kAuthNotEnabled);
  // An unconfirmed login gets no JWT either, because the other members would accept that.
  if (attempt->unconfirmed || (provider_->simple_tokens() != nullptr && status.stuck))
    return issue_without_log(*attempt);
  auto issued = [this, checked = user->password_hash,
                 attempt = std::move(attempt)](model::Reply reply) mutable {
    if (is_outage(reply.error)) return issue_without_log(*attempt);
    // A password change during bcrypt came too early to revoke this token, so nobody gets it.
    if (reply.error == Error::kNone &&
        !has_hash(*store_->auth_rules(), attempt->request.user, checked)) {
      return queue_login(std::move(attempt));
    }
    std::move(attempt->done)(std::move(reply));
  };
  provider_->issue(name, rules->revision(), *store_, std::move(issued));
}

void Authenticator::issue_without_log(Login& attempt) {
  const PasswordRequest& request = attempt.request;
  const uint64_t auth_revision = attempt.auth_revision;
  // etcd's client logs in for each stream, and would lose a token that works on all its endpoints.
  if (!attempt.unconfirmed) {
    const std::string shared = provider_->logged_token(request.user, attempt.applied);
    if (!shared.empty()) return std::move(attempt.done)(token_reply(shared, *store_));
  }
  const std::optional<std::string> prefix = random_token_prefix();
  if (!prefix) return attempt.fail(Error::kAuthCryptoFailed);
  // A simple token's form, with an index that no other member waits for before it rejects it.
  const std::string token = *prefix + ".0";
  if (store_->auth_revision() != auth_revision) return attempt.fail(Error::kNoLeader);
  if (!local_tokens_.add(token, {request.user, auth_revision, attempt.unconfirmed,
                                 request.connection, attempt.outage}))
    return attempt.fail(Error::kLogInElsewhere);
  KEELSON_LOG(runtime_.logger, kInfo, "issued a token that only this member accepts",
              {"user", request.user},
              {"reason", attempt.unconfirmed ? "no leader" : "the log does not accept writes"});
  std::move(attempt.done)(token_reply(token, *store_));
}

void Authenticator::hash(PasswordRequest request, base::Done<HashedPassword> done) {
  const Error invalid = check_new_password(request.password);
  if (invalid != Error::kNone) return std::move(done)({invalid});
  RequestBudget::Reservation reservation = password_budget_.reserve(request.user.size());
  if (!reservation) return std::move(done)({Error::kRequestTooManyRequests});
  auto job = [this, request = std::move(request), keep = std::move(reservation),
              done = std::move(done)](base::JobStatus status) mutable {
    if (status != base::JobStatus::kRun) return std::move(done)({model::error_of(status)});
    if (request.cancelled()) return std::move(done)({Error::kCanceled});
    const std::optional<std::string> hashed = hash_password(request.password, options_.bcrypt_cost);
    if (!hashed) return std::move(done)({Error::kAuthCryptoFailed});
    std::move(done)({Error::kNone, absl::Base64Escape(*hashed)});
  };
  passwords_.post(kPasswordSchedule, std::move(job));
}

}  // namespace keelson::auth
