#include "shim/auth/jwt_claims.h"

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"

namespace keelson::auth {
namespace {

using nlohmann::json;

constexpr size_t kMaxJwtBytes = 8192;  // bounds the work for an anonymous client, and the cache
constexpr double kMaxSeconds = 9e9;    // fits a Duration
constexpr double kMaxRevision = 9e18;  // below kAnyAuthRevision

// An empty object if the part is malformed.
json decode_object(const std::string& part) {
  std::string text;
  if (!absl::WebSafeBase64Unescape(part, &text)) return json::object();
  json value = json::parse(text, nullptr, false);
  if (!value.is_object()) return json::object();
  return value;
}

// Empty if the claim is not a number.
std::optional<base::Duration> time_claim(const json& claims, const char* name, double if_absent) {
  if (claims.contains(name) && !claims[name].is_number()) return std::nullopt;
  const double seconds = std::clamp(claims.value(name, if_absent), 0.0, kMaxSeconds);
  return std::chrono::seconds(static_cast<int64_t>(seconds));
}

}  // namespace

std::string encode_claims(const Claims& claims) {
  const json object = {{"exp", claims.expiry / std::chrono::seconds(1)},
                       {"revision", claims.auth_revision},
                       {"username", claims.user}};
  return object.dump();
}

std::optional<Claims> unverified_claims(std::string_view token, const std::string& sign_method,
                                        base::Duration now) {
  const auto allowed = [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  if (token.size() > kMaxJwtBytes || !std::ranges::all_of(token, allowed)) return std::nullopt;
  const std::vector<std::string> parts = absl::StrSplit(std::string(token), '.');
  if (parts.size() != 3 || parts[2].empty()) return std::nullopt;
  if (decode_object(parts[0])["alg"] != json(sign_method)) return std::nullopt;
  json claims = decode_object(parts[1]);
  const std::optional<base::Duration> start = time_claim(claims, "nbf", 0);
  const std::optional<base::Duration> expiry = time_claim(claims, "exp", kMaxSeconds);
  if (!start || !expiry || now < *start || now >= *expiry) return std::nullopt;
  if (!claims["username"].is_string() || !claims["revision"].is_number()) return std::nullopt;
  const double revision = std::clamp(claims["revision"].get<double>(), 0.0, kMaxRevision);
  return Claims{claims["username"].get<std::string>(), static_cast<uint64_t>(revision), *expiry};
}

}  // namespace keelson::auth
