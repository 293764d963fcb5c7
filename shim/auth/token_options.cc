#include "shim/auth/token_options.h"

#include <memory>
#include <optional>
#include <set>

#include "absl/strings/str_split.h"
#include "api/base/duration_text.h"
#include "api/base/read_small_file.h"
#include "api/base/status.h"

namespace keelson::auth {
namespace {

absl::Status set_jwt_option(const std::string& name, const std::string& value,
                            base::FileSystem& files, TokenOptions& out) {
  if (name == "pub-key") {
    KEELSON_ASSIGN_OR_RETURN(out.public_key, base::read_small_file(files, value));
  } else if (name == "priv-key") {
    KEELSON_ASSIGN_OR_RETURN(out.private_key, base::read_small_file(files, value));
  } else if (name == "sign-method") {
    out.sign_method = value;
  } else if (name == "ttl") {
    const std::optional<base::Duration> ttl = base::parse_duration(value);
    if (!ttl) return absl::InvalidArgumentError("expected a duration such as 10m, got " + value);
    out.ttl = *ttl;
  } else {
    out.unknown.push_back(name);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<TokenOptions> load_token_options(const std::string& flag, base::FileSystem& files) {
  const std::vector<std::string> parts = absl::StrSplit(flag, ',');
  TokenOptions out;
  if (parts[0] == "simple") {
    out.type = TokenOptions::Type::kSimple;
  } else if (parts[0] == "jwt") {
    out.type = TokenOptions::Type::kJwt;
  } else if (!parts[0].empty()) {
    return absl::InvalidArgumentError("unknown token type; use simple or jwt");
  }
  std::set<std::string> seen;
  for (size_t i = 1; i < parts.size(); ++i) {
    const std::vector<std::string> pair = absl::StrSplit(parts[i], '=');
    const std::string& name = pair[0];
    if (pair.size() != 2) return absl::InvalidArgumentError(name + ": expected NAME=VALUE");
    if (!seen.insert(name).second) return absl::InvalidArgumentError(name + " is given twice");
    if (out.type != TokenOptions::Type::kJwt || pair[1].empty()) continue;
    KEELSON_RETURN_IF_ERROR(base::with_context(name, set_jwt_option(name, pair[1], files, out)));
  }
  return out;
}

}  // namespace keelson::auth
