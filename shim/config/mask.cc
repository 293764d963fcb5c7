#include "shim/config/mask.h"

#include <cctype>

#include "api/base/passwords.h"

namespace keelson::config {

namespace {

std::string lower(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return out;
}

// Of a flag, with its dashes, or of a variable. --discovery-user may hold user:password.
bool names_secret(std::string_view name) {
  const std::string folded = lower(name);
  return folded.find("password") != std::string::npos ||
         folded.find("secret") != std::string::npos || folded.ends_with("discovery-user") ||
         folded.ends_with("discovery_user");
}

}  // namespace

std::string masked(std::string_view text) {
  return base::mask_passwords(text);
}

std::string masked_value(std::string_view name, std::string_view value) {
  return names_secret(name) && !value.empty() ? std::string(base::kPasswordMask) : masked(value);
}

std::vector<std::string> masked(const std::vector<std::string>& arguments) {
  std::vector<std::string> out;
  std::string name;           // of the flag whose value comes next
  bool after_secret = false;  // the shell splits an unquoted password at its spaces
  for (const std::string& argument : arguments) {
    const size_t equals = argument.find('=');
    const bool flag = argument.starts_with("-");
    if (flag && equals != std::string::npos && names_secret(argument.substr(0, equals))) {
      out.push_back(argument.substr(0, equals + 1) + std::string(base::kPasswordMask));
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
