// The credentials endpoint of a container, as EKS Pod Identity and ECS provide it. Thread-safe.
// https://docs.aws.amazon.com/sdkref/latest/guide/feature-container-credentials.html
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/file.h"
#include "backends/transfer/objects/environment.h"
#include "backends/transfer/objects/http.h"
#include "backends/transfer/objects/sigv4.h"

namespace keelson::objects {

struct ContainerEndpoint {
  std::string host;  // for errors, because the path may be a secret
  std::string url;
};

struct TemporaryCredentials {
  Credentials credentials;
  base::WallTime expires_at;
};

// From AWS_CONTAINER_CREDENTIALS_RELATIVE_URI, else AWS_CONTAINER_CREDENTIALS_FULL_URI; empty if
// neither is set. Unauthenticated for a malformed value, and for http:// at a host other than
// loopback and the addresses of ECS and EKS. No I/O.
absl::StatusOr<std::optional<ContainerEndpoint>> container_endpoint(const Environment& environment);

// Reads the authorization token anew and makes one request. Unavailable if a retry may succeed.
absl::StatusOr<TemporaryCredentials> fetch_container_credentials(const ContainerEndpoint& endpoint,
                                                                 const Environment& environment,
                                                                 base::FileSystem& files,
                                                                 HttpTransport& transport,
                                                                 base::WallTime now);

}  // namespace keelson::objects
