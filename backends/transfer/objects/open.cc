#include "backends/transfer/objects/open.h"

#include <utility>

#include "api/base/status.h"
#include "backends/transfer/objects/aws_config.h"
#include "backends/transfer/objects/curl_transport.h"
#include "backends/transfer/objects/directory_store.h"
#include "backends/transfer/objects/s3_store.h"
#include "backends/transfer/objects/url.h"

namespace keelson::objects {

namespace {

CurlOptions curl_options(const Environment& environment, const Profile& profile) {
  const std::string ca_file = first_variable(environment, {"AWS_CA_BUNDLE"});
  return {.ca_file = ca_file.empty() ? profile["ca_bundle"] : ca_file,
          .http_proxy = first_variable(environment, {"http_proxy", "HTTP_PROXY"}),
          .https_proxy = first_variable(environment, {"https_proxy", "HTTPS_PROXY"}),
          .no_proxy = first_variable(environment, {"no_proxy", "NO_PROXY"})};
}

}  // namespace

absl::Status check_url(std::string_view url) {
  return parse_store_url(url).status();
}

absl::StatusOr<std::unique_ptr<ObjectStore>> open_store(const std::string& url,
                                                        const base::Runtime& runtime,
                                                        Environment environment) {
  KEELSON_ASSIGN_OR_RETURN(const StoreUrl parsed, parse_store_url(url));
  const uint64_t seed = runtime.random.next();
  if (const auto* directory = std::get_if<DirectoryUrl>(&parsed)) {
    return make_directory_store(directory->path, runtime.files, runtime.clock, seed);
  }
  const auto& s3 = std::get<S3Url>(parsed);
  const Profile profile = read_profile(runtime.files, environment);
  KEELSON_ASSIGN_OR_RETURN(S3Address address, resolve_address(s3, environment, profile));
  auto transport = make_curl_transport(curl_options(environment, profile), runtime.clock);
  S3ClientOptions options{s3.bucket, std::move(address), std::move(environment), seed,
                          s3.encryption};
  return make_s3_store(std::make_unique<S3Client>(std::move(options), std::move(transport),
                                                  runtime.files, runtime.clock),
                       s3.prefix);
}

}  // namespace keelson::objects
