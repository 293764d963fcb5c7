#include "shim/config/mask.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "api/base/passwords.h"
#include "shim/config/conninfo.h"
#include "shim/config/store_url.h"

namespace keelson::config {

namespace {

std::string folded_name(std::string_view name) {
  std::string out = absl::AsciiStrToLower(std::string(name));
  std::ranges::replace(out, '_', '-');
  return out;
}

// Of a flag, with its dashes, or of a variable. A user may be given as NAME:PASSWORD.
bool names_secret(std::string_view name) {
  return name.find("password") != std::string::npos || name.find("secret") != std::string::npos ||
         name.ends_with("-user") || name.ends_with("jwt-token");
}

bool names_database(std::string_view name) {
  return name.find("backend-url") != std::string::npos || name == "--endpoint" ||
         name == "-endpoint";
}

// In any other text, the password may be anywhere.
bool is_database_url(std::string_view text) {
  const absl::StatusOr<StoreUrl> url = parse_store_url(text, "");
  if (url.ok() && url->backend != base::Backend::kPostgres) return true;
  std::map<std::string, std::string> parameters;
  return read_conninfo(url.ok() ? url->kine_place : text, parameters).empty();
}

}  // namespace

std::string masked(std::string_view text) {
  return base::mask_passwords(text);
}

std::string masked_value(std::string_view name, std::string_view value) {
  const std::string folded = folded_name(name);
  const bool hidden = names_secret(folded) || (names_database(folded) && !is_database_url(value));
  return hidden && !value.empty() ? std::string(base::kPasswordMask) : base::mask_url(value);
}

std::vector<std::string> masked(const std::vector<std::string>& arguments) {
  std::vector<std::string> out;
  std::string name;           // of the flag whose value comes next
  bool after_secret = false;  // the shell splits an unquoted password at its spaces
  for (const std::string& argument : arguments) {
    const size_t equals = argument.find('=');
    const bool flag = argument.starts_with("-");
    // An = after a colon is part of a URL that lacks its own.
    if (flag && equals < argument.find(':')) {
      out.push_back(argument.substr(0, equals + 1) +
                    masked_value(argument.substr(0, equals), argument.substr(equals + 1)));
    } else if (!flag && after_secret) {
      out.emplace_back(base::kPasswordMask);
    } else {
      out.push_back(masked_value(name, argument));
    }
    after_secret = out.back() != argument;
    name = flag && equals == std::string::npos ? argument : "";
  }
  return out;
}

}  // namespace keelson::config
