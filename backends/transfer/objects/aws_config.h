// Settings from the standard AWS variables and the shared config and credentials files.
// Thread-safe.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "api/base/file.h"
#include "backends/transfer/objects/environment.h"
#include "backends/transfer/objects/url.h"

namespace keelson::objects {

struct Profile {
  std::string name;  // AWS_PROFILE, or "default"
  // From both files; the credentials file wins. A nested setting, also from the profile's services
  // section, is named like "s3.endpoint_url".
  std::map<std::string, std::string> settings;
  absl::Status unreadable;  // if a file exists but could not be read

  // "" if absent.
  std::string operator[](const std::string& setting) const;
};

// Reads the files. A missing file or profile has no settings.
Profile read_profile(base::FileSystem& files, const Environment& environment);

// Where requests go.
struct S3Address {
  std::string region;
  Endpoint bucket;  // keys follow its path, after a slash
  Endpoint sts;
};

// Takes the region and the endpoint from the URL, else the environment, else the profile. The
// default is AWS's us-east-1. Takes the addressing style from the URL, else the profile.
// InvalidArgument names a malformed setting.
absl::StatusOr<S3Address> resolve_address(const S3Url& url, const Environment& environment,
                                          const Profile& profile);

}  // namespace keelson::objects
