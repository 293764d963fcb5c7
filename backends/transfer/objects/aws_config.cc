#include "backends/transfer/objects/aws_config.h"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <optional>

#include "absl/strings/ascii.h"
#include "api/base/read_small_file.h"
#include "api/base/status.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

namespace {

// "profile a" of "[ profile  a ] # comment".
std::string section_name(std::string_view line) {
  std::string name(cut(line.substr(1), ']').first);
  absl::RemoveExtraAsciiWhitespace(&name);
  return name;
}

// Adds the settings of one section of an INI file, replacing those of the same name.
void read_section(std::string_view file, const std::string& wanted, Profile& profile) {
  bool inside = false;
  std::string parent;  // the last setting without a value, which deeper lines belong to
  size_t parent_indent = 0;
  for (const std::string_view raw : split(file, '\n')) {
    const std::string_view line = trim(raw);
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
    if (line.starts_with('[')) {
      inside = section_name(line) == wanted;
      parent.clear();
    } else if (inside) {
      const auto [left, right] = cut(line, '=');
      const std::string name = absl::AsciiStrToLower(std::string(trim(left)));
      const std::string_view value =
          trim(right.substr(0, std::min(right.find(" #"), right.find(" ;"))));
      const size_t indent = line.data() - raw.data();
      if (indent <= parent_indent) parent.clear();
      profile.settings[parent.empty() ? name : parent + "." + name] = value;
      if (parent.empty() && value.empty()) {
        parent = name;
        parent_indent = indent;
      }
    }
  }
}

// `variable` overrides the path ~/.aws/`name`.
std::string read_shared_file(base::FileSystem& files, const Environment& environment,
                             const char* variable, const std::string& name, Profile& profile) {
  std::string path = first_variable(environment, {variable});
  if (path.empty()) path = "~/.aws/" + name;
  if (path.starts_with("~/")) {
    const std::string home = first_variable(environment, {"HOME"});
    if (home.empty()) return "";
    path.replace(0, 1, home);
  }
  const absl::StatusOr<std::string> text = base::read_small_file(files, path);
  if (text.ok()) return *text;
  const absl::Status& error = text.status();
  if (base::errno_of(error) != ENOENT && base::errno_of(error) != ENOTDIR)
    profile.unreadable.Update(error);
  return "";
}

// The configured endpoint of "s3" or "sts", if there is one.
absl::StatusOr<std::optional<Endpoint>> configured_endpoint(const std::string& service,
                                                            const Environment& environment,
                                                            const Profile& profile) {
  const std::string variable = "AWS_ENDPOINT_URL_" + absl::AsciiStrToUpper(service);
  const std::string in_profile = "endpoint_url of the AWS profile " + profile.name;
  const std::pair<std::string, std::string> sources[] = {
      {variable, first_variable(environment, {variable.c_str()})},
      {"AWS_ENDPOINT_URL", first_variable(environment, {"AWS_ENDPOINT_URL"})},
      {in_profile, profile[service + ".endpoint_url"]},
      {in_profile, profile["endpoint_url"]}};
  for (const auto& [source, url] : sources) {
    if (url.empty()) continue;
    const absl::StatusOr<Endpoint> endpoint = parse_endpoint(url);
    if (!endpoint.ok()) return base::with_context(source, endpoint.status());
    return std::optional(*endpoint);
  }
  return std::optional<Endpoint>();
}

Endpoint aws_endpoint(const std::string& service, const std::string& region) {
  const char* const domain = region.starts_with("cn-")     ? "amazonaws.com.cn"
                             : region.starts_with("eusc-") ? "amazonaws.eu"
                                                           : "amazonaws.com";
  return {"https", service + "." + region + "." + domain, ""};
}

bool is_host_label(std::string_view label) {
  return !label.empty() && label.size() <= 63 && std::ranges::all_of(label, [](char c) {
    return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-';
  });
}

// Whether the bucket is part of the host name rather than the path.
absl::StatusOr<bool> is_virtual_hosted(const S3Url& url, const Profile& profile,
                                       const Endpoint& server, bool custom) {
  const std::string_view host = server.host_name();
  const bool is_address =
      host.starts_with('[') || host.find_first_not_of("0123456789.") == host.npos;
  const bool possible = !is_address && std::ranges::all_of(split(url.bucket, '.'), is_host_label);
  if (url.addressing_style == "virtual") {
    if (possible) return true;
    return absl::InvalidArgumentError(
        "addressing-style=virtual needs an endpoint with a host name, not an IP address, and a "
        "bucket name of lower-case letters, digits, hyphens and dots");
  }
  std::string style = url.addressing_style;
  if (style.empty()) style = profile["s3.addressing_style"];
  if (style.empty()) style = "auto";
  KEELSON_RETURN_IF_ERROR(base::with_context("addressing_style of the AWS profile " + profile.name,
                                             check_addressing_style(style)));
  // A profile serves many buckets, so it is only a preference. A wildcard certificate covers one
  // label, and so no name with a dot.
  const bool certified = server.scheme == "http" || is_host_label(url.bucket);
  return possible && certified && (style == "virtual" || (style == "auto" && !custom));
}

}  // namespace

std::string Profile::operator[](const std::string& setting) const {
  const auto found = settings.find(setting);
  return found == settings.end() ? "" : found->second;
}

Profile read_profile(base::FileSystem& files, const Environment& environment) {
  Profile profile;
  profile.name = first_variable(environment, {"AWS_PROFILE", "AWS_DEFAULT_PROFILE"});
  if (profile.name.empty()) profile.name = "default";
  const std::string config =
      read_shared_file(files, environment, "AWS_CONFIG_FILE", "config", profile);
  if (profile.name == "default") read_section(config, "default", profile);
  read_section(config, "profile " + profile.name, profile);
  if (const std::string services = profile["services"]; !services.empty()) {
    read_section(config, "services " + services, profile);
  }
  const std::string credentials =
      read_shared_file(files, environment, "AWS_SHARED_CREDENTIALS_FILE", "credentials", profile);
  read_section(credentials, profile.name, profile);
  return profile;
}

absl::StatusOr<S3Address> resolve_address(const S3Url& url, const Environment& environment,
                                          const Profile& profile) {
  std::string region = url.region;
  if (region.empty()) region = first_variable(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"});
  if (region.empty()) region = profile["region"];
  if (region.empty()) region = "us-east-1";
  KEELSON_RETURN_IF_ERROR(
      base::with_context("AWS_REGION or the AWS profile", check_region(region)));

  std::optional<Endpoint> custom = url.endpoint;
  if (!custom) {
    KEELSON_ASSIGN_OR_RETURN(custom, configured_endpoint("s3", environment, profile));
  }
  Endpoint bucket = custom.value_or(aws_endpoint("s3", region));
  KEELSON_ASSIGN_OR_RETURN(const bool by_host,
                           is_virtual_hosted(url, profile, bucket, custom.has_value()));
  if (by_host) {
    bucket.host = url.bucket + "." + bucket.host;
  } else {
    bucket.path += "/" + url.bucket;
  }
  KEELSON_ASSIGN_OR_RETURN(const auto sts, configured_endpoint("sts", environment, profile));
  return S3Address{region, bucket, sts.value_or(aws_endpoint("sts", region))};
}

}  // namespace keelson::objects
