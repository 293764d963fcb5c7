#include "backends/transfer/objects/url.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "api/base/status.h"
#include "backends/transfer/objects/path.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

namespace {

constexpr auto kNowhere = std::string_view::npos;

bool is_word(std::string_view text, std::string_view punctuation) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return absl::ascii_isalnum(c) || punctuation.find(c) != kNowhere;
  });
}

absl::Status credentials_in_url() {
  return absl::InvalidArgumentError(
      "the URL must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and "
      "write an @ in a path as %40");
}

absl::StatusOr<std::string> decode_url_part(std::string_view text) {
  std::optional<std::string> decoded = percent_decode(text);
  if (!decoded) return absl::InvalidArgumentError("a % in a URL must be written as %25");
  if (std::ranges::any_of(*decoded, absl::ascii_iscntrl)) {
    return absl::InvalidArgumentError("the URL contains a control character");
  }
  return *std::move(decoded);
}

std::string_view without_final_slashes(std::string_view path) {
  while (path.ends_with('/')) path.remove_suffix(1);
  return path;
}

bool is_host_and_port(std::string_view host) {
  const size_t colon = host.ends_with(']') ? kNowhere : host.rfind(':');
  if (colon != kNowhere) {
    if (parse_number<uint16_t>(host.substr(colon + 1)).value_or(0) == 0) return false;
    host = host.substr(0, colon);
  }
  const bool ipv6 = host.starts_with('[') && host.ends_with(']');
  return ipv6 ? is_word(host.substr(1, host.size() - 2), ":.") : is_word(host, ".-_");
}

constexpr std::string_view kS3Parameters[] = {"endpoint", "region", "addressing-style", "sse",
                                              "sse-kms-key-id"};

absl::Status set_s3_parameter(std::string_view name, const std::string& value, S3Url& url) {
  if (name == "endpoint") {
    KEELSON_ASSIGN_OR_RETURN(url.endpoint, parse_endpoint(value));
    return absl::OkStatus();
  }
  if (name == "region") {
    url.region = value;
    return check_region(value);
  }
  if (name == "addressing-style") {
    url.addressing_style = value;
    return check_addressing_style(value);
  }
  if (name == "sse") {
    url.encryption.algorithm = value;
    if (value == "AES256" || value == "aws:kms" || value == "aws:kms:dsse") return absl::OkStatus();
    return absl::InvalidArgumentError("sse must be AES256, aws:kms or aws:kms:dsse");
  }
  url.encryption.kms_key_id = value;
  if (is_word(value, "-_:/.")) return absl::OkStatus();
  return absl::InvalidArgumentError("sse-kms-key-id must be the ID, ARN or alias of a KMS key");
}

absl::Status parse_s3_parameters(std::string_view query, S3Url& url) {
  std::set<std::string_view> given;
  for (const std::string_view parameter : split(query, '&')) {
    if (parameter.empty()) continue;
    const auto [name, encoded] = cut(parameter, '=');
    if (std::ranges::count(kS3Parameters, name) == 0) {
      const bool printable = name.size() < parameter.size() && is_word(name, "-_");
      return absl::InvalidArgumentError(
          "unknown parameter" + (printable ? " \"" + std::string(name) + "\"" : "") +
          ": an s3:// URL takes only endpoint, region, addressing-style, sse and sse-kms-key-id, "
          "and credentials come from the standard AWS variables and files");
    }
    if (!given.insert(name).second) {
      return absl::InvalidArgumentError("the parameter " + std::string(name) + " is given twice");
    }
    KEELSON_ASSIGN_OR_RETURN(const std::string value, decode_url_part(encoded));
    KEELSON_RETURN_IF_ERROR(set_s3_parameter(name, value, url));
  }
  auto& [algorithm, kms_key_id] = url.encryption;
  if (kms_key_id.empty()) return absl::OkStatus();
  if (algorithm.empty()) algorithm = "aws:kms";
  if (algorithm != "AES256") return absl::OkStatus();
  return absl::InvalidArgumentError("sse-kms-key-id needs sse=aws:kms or sse=aws:kms:dsse");
}

absl::StatusOr<StoreUrl> parse_s3_url(std::string_view rest) {
  // A secret key may contain slashes, so an '@' anywhere can end a user name and password.
  if (rest.find('@') != kNowhere) return credentials_in_url();
  if (rest.find('#') != kNowhere) {
    return absl::InvalidArgumentError("a # in an s3:// URL must be written as %23");
  }
  const auto [location, query] = cut(rest, '?');
  const auto [bucket, prefix] = cut(location, '/');
  // Wider than AWS's rules for new buckets: old ones and other servers allow more.
  if (!is_word(bucket, ".-_") || !absl::ascii_isalnum(bucket.front()) || bucket.size() > 255) {
    return absl::InvalidArgumentError(
        "invalid bucket name: write s3://BUCKET/PREFIX, and name a server other than AWS with "
        "?endpoint=https://HOST:PORT");
  }
  S3Url url;
  url.bucket = bucket;
  KEELSON_ASSIGN_OR_RETURN(url.prefix, decode_url_part(without_final_slashes(prefix)));
  if (!check_folder(url.prefix).ok()) {
    return absl::InvalidArgumentError(R"(a name in the prefix must not be empty, "." or "..")");
  }
  KEELSON_RETURN_IF_ERROR(parse_s3_parameters(query, url));
  return url;
}

absl::StatusOr<StoreUrl> parse_file_url(std::string_view rest) {
  if (!rest.starts_with('/') || rest.find_first_of("?#") != kNowhere) {
    return absl::InvalidArgumentError(
        "write a file URL as file:///ABSOLUTE/PATH, without a host or parameters");
  }
  KEELSON_ASSIGN_OR_RETURN(std::string path, decode_url_part(rest));
  return DirectoryUrl{std::move(path)};
}

}  // namespace

std::string_view Endpoint::host_name() const {
  return std::string_view(host).substr(0, host.ends_with(']') ? kNowhere : host.rfind(':'));
}

absl::StatusOr<StoreUrl> parse_store_url(std::string_view url) {
  const auto [written_scheme, rest] = cut(url, ':');
  const std::string scheme = absl::AsciiStrToLower(std::string(written_scheme));
  const bool has_scheme = is_word(scheme, "+-.") && rest.starts_with("//");
  if (has_scheme && scheme == "s3") return parse_s3_url(rest.substr(2));
  if (has_scheme && scheme == "file") return parse_file_url(rest.substr(2));
  // "s3:/bucket" is a typing error, and must not become a local directory.
  const bool mistyped = (scheme == "s3" || scheme == "file") && url.size() > scheme.size();
  if (has_scheme || mistyped || url.starts_with("s3//") || url.empty() ||
      std::ranges::any_of(url, absl::ascii_iscntrl)) {
    return absl::InvalidArgumentError("expected a directory, file:///PATH or s3://BUCKET/PREFIX");
  }
  return DirectoryUrl{std::string(url)};
}

absl::StatusOr<Endpoint> parse_endpoint(std::string_view url) {
  if (url.find('@') != kNowhere) return credentials_in_url();
  const auto [scheme, rest] = cut(url, ':');
  const absl::Status invalid =
      absl::InvalidArgumentError("write the endpoint as https://HOST[:PORT] or http://HOST[:PORT]");
  if ((scheme != "http" && scheme != "https") || !rest.starts_with("//")) return invalid;
  auto [host, path] = cut(without_final_slashes(rest.substr(2)), '/');
  if (!is_host_and_port(host) || !(path.empty() || is_word(path, "-._~/"))) return invalid;
  if (host.ends_with(scheme == "http" ? ":80" : ":443")) host = host.substr(0, host.rfind(':'));
  return Endpoint{std::string(scheme), std::string(host),
                  path.empty() ? "" : "/" + std::string(path)};
}

absl::Status check_region(std::string_view region) {
  if (is_word(region, "-_") && region.size() <= 63) return absl::OkStatus();
  return absl::InvalidArgumentError("invalid region: expected a name such as eu-west-1");
}

absl::Status check_addressing_style(std::string_view style) {
  if (style == "virtual" || style == "path" || style == "auto") return absl::OkStatus();
  return absl::InvalidArgumentError("the addressing style must be virtual, path or auto");
}

}  // namespace keelson::objects
