#include "shim/console/access.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "api/base/status.h"

namespace keelson::console {
namespace {

constexpr size_t kMaxLoggedUserBytes = 256;  // anonymous clients choose the name
constexpr base::Duration kCatchUpTimeout = std::chrono::seconds(2);

std::optional<std::string_view> token_of(const base::HttpRequest& request) {
  constexpr std::string_view kScheme = "Bearer ";
  std::optional<std::string_view> token = base::find_header(request.headers, "authorization");
  if (token && token->starts_with(kScheme)) token->remove_prefix(kScheme.size());
  return token;
}

absl::StatusOr<std::string> admit_without_auth(Trust trust) {
  if (trust != Trust::kNone) return "";
  return absl::PermissionDeniedError(
      "this listener is not on loopback and checks no client certificates; enable auth, or start "
      "the server with --trusted-ca-file");
}

absl::StatusOr<std::string> admit(const auth::Identity& identity, Trust trust) {
  switch (identity.error) {
    case model::Error::kNone:
      // Without a user, auth has been disabled meanwhile.
      return identity.user.empty() ? admit_without_auth(trust) : identity.user;
    case model::Error::kUserEmpty:
      return absl::UnauthenticatedError("auth is enabled; log in as a user with the root role");
    case model::Error::kPermissionDenied:
    case model::Error::kUserNotFound:
      return root_role_required();
    case model::Error::kAuthOldRevision:
      return store_status(model::Error::kInvalidAuthToken);
    default:
      return store_status(identity.error);
  }
}

}  // namespace

absl::StatusOr<std::string> Access::check_session(std::string_view token, Content content) {
  KEELSON_ASSIGN_OR_RETURN(const Sessions::Login login,
                           sessions_.check(*store_.auth_rules(), token));
  if (login.confirmed || content == Content::kStatus) return login.user;
  if (store_.status().leader == MemberId() || store_.status().leader_lost) {
    return absl::UnavailableError(
        "no leader can confirm your password, so this member shows only its status");
  }
  sessions_.log_out(token);
  return absl::UnauthenticatedError("no leader had confirmed your password; log in again");
}

void Access::check(const base::HttpRequest& request, Trust trust, Content content,
                   base::Done<absl::StatusOr<std::string>> done) {
  if (!store_.auth_required()) return std::move(done)(admit_without_auth(trust));
  const std::optional<std::string_view> token = token_of(request);
  if (token && token->starts_with(Sessions::kTokenPrefix))
    return std::move(done)(check_session(*token, content));
  const auth::Identity identity =
      authenticator_.identify({token, request.peer.common_name}, auth::Requirement::kRoot);
  if (identity.accepted() || !token) return std::move(done)(admit(identity, trust));
  // A JWT has yet to be verified, or another member has just issued the token.
  auto owned = std::make_unique<std::string>(*token);
  const auth::Credentials credentials{*owned, {}};
  authenticator_.resolve(
      credentials, auth::Requirement::kRoot, 0,
      [trust, keep = std::move(owned), done = std::move(done)](auth::Identity resolved) mutable {
        std::move(done)(admit(resolved, trust));
      });
}

JsonOrError Access::log_in(const base::HttpRequest& request, const base::Waiter& waiter) {
  // Another site's form cannot send this type.
  if (!base::header(request.headers, "content-type").starts_with("application/json"))
    return absl::InvalidArgumentError("the content type must be application/json");
  Json body = Json::parse(request.body, nullptr, false);
  if (!body.is_object() || !body["user"].is_string() || !body["password"].is_string())
    return absl::InvalidArgumentError(R"(expected {"user": "...", "password": "..."})");
  // Another member may have acknowledged a new password.
  const auto catch_up = [this](auto done) { store_.read_barrier(std::move(done)); };
  const bool confirmed = store_.status().leader != MemberId() &&
                         waiter.get<model::Error>(kCatchUpTimeout, catch_up) == model::Error::kNone;
  if (!store_.auth_required()) return store_status(model::Error::kAuthNotEnabled);
  const auto user = body["user"].get<std::string>();
  const absl::StatusOr<std::string> token = sessions_.log_in(
      *store_.auth_rules(), {user, confirmed}, body["password"].get<std::string>());
  if (!token.ok()) {
    KEELSON_LOG(logger_, kWarn, "refused a console login",
                {"user", user.substr(0, kMaxLoggedUserBytes)},
                {"remote-addr", request.peer.address}, {"error", base::error_text(token.status())});
    return token.status();
  }
  KEELSON_LOG(logger_, kInfo, "logged in to the console", {"user", user},
              {"remote-addr", request.peer.address});
  return Json{{"token", *token}};
}

void Access::log_out(const base::HttpRequest& request) {
  sessions_.log_out(token_of(request).value_or(""));
}

}  // namespace keelson::console
