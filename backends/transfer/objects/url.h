// Parses the URLs of object stores and of HTTP endpoints. Pure. Errors are InvalidArgument and do
// not repeat the input, which may hold a secret by mistake.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "absl/status/statusor.h"

namespace keelson::objects {

struct Endpoint {
  std::string scheme;  // "http" or "https"
  std::string host;    // as in the Host header: with the port unless it is the default
  std::string path;    // "" or "/a/b", percent-encoded

  // The host without its port. An IPv6 address keeps its brackets.
  std::string_view host_name() const;
};

struct DirectoryUrl {
  std::string path;
};

// What uploads ask the server for. "" asks for nothing.
struct ServerSideEncryption {
  std::string algorithm;  // "AES256", "aws:kms" or "aws:kms:dsse"
  std::string kms_key_id;
};

struct S3Url {
  std::string bucket;
  std::string prefix;  // decoded, without a slash at either end; may be ""
  std::optional<Endpoint> endpoint;
  std::string region;            // may be ""
  std::string addressing_style;  // may be ""
  ServerSideEncryption encryption;
};

using StoreUrl = std::variant<DirectoryUrl, S3Url>;

absl::StatusOr<StoreUrl> parse_store_url(std::string_view url);
absl::StatusOr<Endpoint> parse_endpoint(std::string_view url);
// A region becomes part of host names and signatures.
absl::Status check_region(std::string_view region);
// Accepts "virtual" (the bucket is part of the host name), "path" and "auto".
absl::Status check_addressing_style(std::string_view style);

}  // namespace keelson::objects
