// Finds AWS credentials, in this order: access keys in the environment, a web identity token named
// by the environment, the profile, a container's endpoint named by the environment. It never asks
// the instance metadata service.
#pragma once

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/file.h"
#include "api/base/mutex.h"
#include "backends/transfer/objects/container_credentials.h"
#include "backends/transfer/objects/environment.h"
#include "backends/transfer/objects/http.h"
#include "backends/transfer/objects/sigv4.h"
#include "backends/transfer/objects/url.h"

namespace keelson::objects {

// Thread-safe. The constructor's references outlive it.
class CredentialSource {
 public:
  CredentialSource(Environment environment, base::FileSystem& files, const base::Clock& clock,
                   HttpTransport& transport, Endpoint sts);

  // Reads the files on every call, so that rotated keys are used at once. Gets a session from STS
  // or the container's endpoint, in one attempt, when half of the last session's lifetime has
  // passed; if that fails, it keeps using the session until it expires. Unavailable if a retry may
  // succeed.
  absl::StatusOr<Credentials> get();

  // Drops the session, which the server has rejected. False if there was none.
  bool forget_session();

 private:
  struct WebIdentity {
    std::string token_file;
    std::string role_arn;
    std::string session_name;
  };
  struct Session {
    std::string identity;  // what it was issued for
    Credentials credentials;
    base::WallTime refresh_at;
    base::WallTime expires_at;
  };

  absl::StatusOr<Credentials> from_profile();
  absl::StatusOr<Credentials> from_web_identity(const WebIdentity& identity);
  absl::StatusOr<Credentials> from_container(const ContainerEndpoint& endpoint);
  // The session of `identity`, which `issue` renews when that is due. Errors name `issuer`.
  absl::StatusOr<Credentials> from_session(
      const std::string& identity, const std::string& issuer,
      absl::FunctionRef<absl::StatusOr<TemporaryCredentials>()> issue);
  absl::StatusOr<TemporaryCredentials> assume_role(const WebIdentity& identity);

  const Environment environment_;
  base::FileSystem& files_;
  const base::Clock& clock_;
  HttpTransport& transport_;
  const Endpoint sts_;
  base::Mutex mutex_;
  std::optional<Session> session_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::objects
