#include "backends/transfer/objects/credentials.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "api/base/read_small_file.h"
#include "api/base/status.h"
#include "backends/transfer/objects/aws_config.h"
#include "backends/transfer/objects/reply.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

namespace {

// How long a session that is still valid is used after a refresh has begun or failed.
constexpr base::Duration kRefreshRetryInterval = std::chrono::minutes(1);

// The values go into headers, where a line break would start another header.
absl::StatusOr<Credentials> validated(Credentials credentials, const std::string& source) {
  if (credentials.access_key_id.empty() || credentials.secret_access_key.empty()) {
    return absl::UnauthenticatedError(source +
                                      " must give both an access key ID and a secret access key");
  }
  if (!std::ranges::all_of(credentials.access_key_id + credentials.session_token,
                           absl::ascii_isgraph)) {
    return absl::UnauthenticatedError("the access key ID or session token from " + source +
                                      " contains a space or an unprintable character");
  }
  return credentials;
}

}  // namespace

CredentialSource::CredentialSource(Environment environment, base::FileSystem& files,
                                   const base::Clock& clock, HttpTransport& transport, Endpoint sts)
    : environment_(std::move(environment)),
      files_(files),
      clock_(clock),
      transport_(transport),
      sts_(std::move(sts)) {}

absl::StatusOr<Credentials> CredentialSource::get() {
  const auto variable = [this](const char* name) { return first_variable(environment_, {name}); };
  Credentials keys{variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"),
                   variable("AWS_SESSION_TOKEN")};
  if (!keys.access_key_id.empty() || !keys.secret_access_key.empty()) {
    return validated(std::move(keys), "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  const WebIdentity identity{variable("AWS_WEB_IDENTITY_TOKEN_FILE"), variable("AWS_ROLE_ARN"),
                             variable("AWS_ROLE_SESSION_NAME")};
  return identity.token_file.empty() ? from_profile() : from_web_identity(identity);
}

bool CredentialSource::forget_session() {
  const base::Lock lock(mutex_);
  return std::exchange(session_, std::nullopt).has_value();
}

absl::StatusOr<Credentials> CredentialSource::from_profile() {
  const Profile profile = read_profile(files_, environment_);
  const std::string source = "the AWS profile " + profile.name;
  const WebIdentity identity{profile["web_identity_token_file"], profile["role_arn"],
                             profile["role_session_name"]};
  if (!identity.token_file.empty()) return from_web_identity(identity);
  Credentials keys{profile["aws_access_key_id"], profile["aws_secret_access_key"],
                   profile["aws_session_token"]};
  // With role_arn, the keys are only meant for assuming that role.
  if (identity.role_arn.empty() && !(keys.access_key_id + keys.secret_access_key).empty()) {
    return validated(std::move(keys), source);
  }
  for (const char* setting : {"role_arn", "credential_process", "sso_session", "sso_start_url"}) {
    if (profile[setting].empty()) continue;
    return absl::UnauthenticatedError(
        source + " uses " + setting +
        ", but only access keys and web identity tokens are supported");
  }
  KEELSON_ASSIGN_OR_RETURN(const auto container, container_endpoint(environment_));
  if (container) return from_container(*container);
  if (!profile.unreadable.ok()) {
    return absl::UnauthenticatedError("cannot read " + source + ": " +
                                      base::error_text(profile.unreadable));
  }
  return absl::UnauthenticatedError(
      "no AWS credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
      "AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, or AWS_CONTAINER_CREDENTIALS_FULL_URI, or add "
      "keys to " +
      source + " in the shared credentials file");
}

absl::StatusOr<Credentials> CredentialSource::from_web_identity(const WebIdentity& identity) {
  return from_session(identity.token_file + "\n" + identity.role_arn + "\n" + identity.session_name,
                      "AssumeRoleWithWebIdentity at " + sts_.host,
                      [&] { return assume_role(identity); });
}

absl::StatusOr<Credentials> CredentialSource::from_container(const ContainerEndpoint& endpoint) {
  return from_session(endpoint.url, "container credentials at " + endpoint.host, [&] {
    return fetch_container_credentials(endpoint, environment_, files_, transport_, clock_.wall());
  });
}

absl::StatusOr<Credentials> CredentialSource::from_session(
    const std::string& identity, const std::string& issuer,
    absl::FunctionRef<absl::StatusOr<TemporaryCredentials>()> issue) {
  base::Lock lock(mutex_);
  const auto usable = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return session_ && session_->identity == identity &&
           clock_.wall().since_epoch < session_->expires_at.since_epoch;
  };
  if (usable()) {
    const base::Duration now = clock_.wall().since_epoch;
    if (now < session_->refresh_at.since_epoch) return session_->credentials;
    session_->refresh_at = {now + kRefreshRetryInterval};
  }
  lock.unlock();
  const absl::StatusOr<TemporaryCredentials> fresh = issue();
  absl::Status status =
      fresh.ok() ? validated(fresh->credentials, "the response").status() : fresh.status();
  // The issuer's quota must not be taken for a full bucket.
  if (absl::IsResourceExhausted(status)) status = absl::UnavailableError(status.message());
  lock.lock();
  if (status.ok()) {
    const base::Duration now = clock_.wall().since_epoch;
    const base::WallTime refresh_at{now + (fresh->expires_at.since_epoch - now) / 2};
    session_ = {identity, fresh->credentials, refresh_at, fresh->expires_at};
  } else if (!usable()) {
    return base::with_context(issuer, status);
  }
  return session_->credentials;
}

absl::StatusOr<TemporaryCredentials> CredentialSource::assume_role(const WebIdentity& identity) {
  if (identity.role_arn.empty()) {
    return absl::UnauthenticatedError("a web identity token needs AWS_ROLE_ARN or role_arn");
  }
  const absl::StatusOr<std::string> file = base::read_small_file(files_, identity.token_file);
  if (!file.ok()) {
    return absl::UnauthenticatedError("cannot read the web identity token: " +
                                      base::error_text(file.status()));
  }
  const std::string token(trim(*file));
  if (token.empty()) return absl::UnauthenticatedError(identity.token_file + " is empty");
  const std::string form = encode_query(
      {{"Action", "AssumeRoleWithWebIdentity"},
       {"Version", "2011-06-15"},
       {"RoleArn", identity.role_arn},
       {"RoleSessionName", identity.session_name.empty() ? "keelson" : identity.session_name},
       {"WebIdentityToken", token}});
  HttpRequest request;
  request.method = "POST";
  request.url = sts_.scheme + "://" + sts_.host + sts_.path + "/";
  request.headers["content-type"] = "application/x-www-form-urlencoded";
  request.body = form;
  const Reply reply =
      read_reply(transport_.send(request), "AssumeRoleWithWebIdentityResponse", {token});
  KEELSON_RETURN_IF_ERROR(reply.status);

  const XmlElement& issued = reply.xml["AssumeRoleWithWebIdentityResult"]["Credentials"];
  const std::optional<base::WallTime> expiry = issued["Expiration"].as_time();
  if (!expiry) return absl::UnauthenticatedError("STS gave no valid expiration time");
  return TemporaryCredentials{
      {issued["AccessKeyId"].text, issued["SecretAccessKey"].text, issued["SessionToken"].text},
      *expiry};
}

}  // namespace keelson::objects
