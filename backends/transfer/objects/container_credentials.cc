#include "backends/transfer/objects/container_credentials.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/ascii.h"
#include "api/base/read_small_file.h"
#include "api/base/status.h"
#include "backends/transfer/objects/aws_config.h"
#include "backends/transfer/objects/reply.h"
#include "backends/transfer/objects/text.h"
#include "backends/transfer/objects/url.h"

namespace keelson::objects {

namespace {

constexpr const char* kRelativeUriVariable = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
constexpr const char* kFullUriVariable = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
constexpr base::Duration kContainerTimeout = std::chrono::seconds(10);
// For credentials without an expiration time, which may still be rotated.
constexpr base::Duration kAssumedLifetime = std::chrono::minutes(15);

// No other name is resolved to see whether it is local: the answer could differ at the request.
bool is_container_host(std::string_view host) {
  constexpr std::string_view kHosts[] = {"localhost", "[::1]", "169.254.170.2", "169.254.170.23",
                                         "[fd00:ec2::23]"};
  if (std::ranges::count(kHosts, absl::AsciiStrToLower(std::string(host))) > 0) return true;
  const std::vector<std::string_view> octets = split(host, '.');
  return octets.size() == 4 && octets[0] == "127" &&
         std::ranges::all_of(octets, [](std::string_view octet) {
           return parse_number<uint8_t>(octet) && (octet == "0" || !octet.starts_with('0'));
         });
}

// "" if there is none.
absl::StatusOr<std::string> authorization_token(const Environment& environment,
                                                base::FileSystem& files) {
  std::string token = first_variable(environment, {"AWS_CONTAINER_AUTHORIZATION_TOKEN"});
  const std::string path = first_variable(environment, {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"});
  if (!path.empty()) {
    const absl::StatusOr<std::string> text = base::read_small_file(files, path);
    if (!text.ok()) {
      return absl::UnauthenticatedError("cannot read the authorization token: " +
                                        base::error_text(text.status()));
    }
    token = trim(*text);
    if (token.empty()) return absl::UnauthenticatedError(path + " is empty");
  }
  if (std::ranges::all_of(token, absl::ascii_isprint)) return token;
  return absl::UnauthenticatedError("the authorization token contains an unprintable character");
}

}  // namespace

absl::StatusOr<std::optional<ContainerEndpoint>> container_endpoint(
    const Environment& environment) {
  const std::string relative = first_variable(environment, {kRelativeUriVariable});
  const std::string url = relative.empty() ? first_variable(environment, {kFullUriVariable})
                                           : "http://169.254.170.2" + relative;
  if (url.empty()) return std::optional<ContainerEndpoint>();
  const bool printable = std::ranges::all_of(url, absl::ascii_isgraph);
  if (!relative.empty() && !(printable && relative.starts_with('/'))) {
    return absl::UnauthenticatedError(std::string(kRelativeUriVariable) +
                                      " must be a path that starts with /");
  }
  const size_t path = url.find_first_of("/?", std::string_view("https://").size());
  const absl::StatusOr<Endpoint> server = parse_endpoint(url.substr(0, path));
  if (!server.ok() || !printable) {
    return absl::UnauthenticatedError(
        std::string(kFullUriVariable) +
        " must be http://HOST[:PORT]/PATH or https://HOST[:PORT]/PATH");
  }
  if (server->scheme == "http" && !is_container_host(server->host_name())) {
    return absl::UnauthenticatedError(
        std::string(kFullUriVariable) + " names " + server->host +
        ", which needs https://: http:// is only for loopback, 169.254.170.2 (ECS), and "
        "169.254.170.23 and [fd00:ec2::23] (EKS)");
  }
  return std::optional(ContainerEndpoint{server->host, url});
}

absl::StatusOr<TemporaryCredentials> fetch_container_credentials(const ContainerEndpoint& endpoint,
                                                                 const Environment& environment,
                                                                 base::FileSystem& files,
                                                                 HttpTransport& transport,
                                                                 base::WallTime now) {
  KEELSON_ASSIGN_OR_RETURN(const std::string token, authorization_token(environment, files));
  HttpRequest request;
  request.method = "GET";
  request.url = endpoint.url;
  if (!token.empty()) request.headers["authorization"] = token;
  request.timeouts.total = kContainerTimeout;
  request.direct = endpoint.url.starts_with("http:");  // a proxy would see the token and the keys
  KEELSON_ASSIGN_OR_RETURN(const HttpResponse response, transport.send(request));
  if (!response.succeeded()) return container_error(response, token);

  const nlohmann::json json = nlohmann::json::parse(response.body, nullptr, false);
  if (!json.is_object()) return absl::UnauthenticatedError("the response is not a JSON object");
  const auto field = [&](const char* name) {
    const auto found = json.find(name);
    return found != json.end() && found->is_string() ? found->get<std::string>() : "";
  };
  const std::optional<base::WallTime> expiry =
      field("Expiration").empty() ? base::WallTime{now.since_epoch + kAssumedLifetime}
                                  : parse_time(field("Expiration"));
  if (!expiry) return absl::UnauthenticatedError("the response has no valid expiration time");
  return TemporaryCredentials{{field("AccessKeyId"), field("SecretAccessKey"), field("Token")},
                              *expiry};
}

}  // namespace keelson::objects
