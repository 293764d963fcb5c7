#include "cli/commands/flags.h"

#include <algorithm>
#include <utility>

#include "absl/strings/cord.h"
#include "api/base/check.h"
#include "api/base/passwords.h"
#include "shim/config/text.h"

namespace keelson::cli {

namespace {

constexpr char kUsagePayload[] = "keelson/usage";

absl::Status check_value(const Flag& flag, const std::string& value) {
  const std::string name = "--" + std::string(flag.name);
  if (flag.is_boolean() && value != "true" && value != "false") {
    return usage_error(name + " must be true or false");
  }
  if (flag.has_choices() && std::ranges::count(config::split(flag.value, '|'), value) == 0) {
    return usage_error(name + " must be one of " + std::string(flag.value));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<FlagValues> FlagValues::parse(std::span<const Flag> flags,
                                             std::span<const std::string> arguments,
                                             bool takes_operands) {
  FlagValues out;
  out.flags_ = flags;
  const Flag* previous = nullptr;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    // A stray word after credentials is probably a password, or a part of one.
    const bool follows_secret = previous != nullptr && previous->secret;
    const auto shown = [&](const std::string& text) {
      return follows_secret ? "after --" + std::string(previous->name) : text;
    };
    if (!argument.starts_with("-")) {
      if (!takes_operands || follows_secret) {
        return usage_error("unexpected argument " + shown(base::mask_url(argument)) +
                           (takes_operands ? "; name objects before it" : ""));
      }
      out.operands_.push_back(argument);
      continue;
    }
    const size_t equals = argument.find('=');
    const std::string name = argument.substr(0, equals);
    const Flag* flag = out.find(name.substr(name.starts_with("--") ? 2 : 1));
    if (flag == nullptr) return usage_error("unknown flag " + shown(base::mask_flag_name(name)));
    previous = flag;
    std::string value = "true";
    if (equals != std::string::npos) {
      value = argument.substr(equals + 1);
    } else if (!flag->is_boolean()) {
      if (++i == arguments.size()) return usage_error(name + " requires a value");
      value = arguments[i];
    }
    KEELSON_RETURN_IF_ERROR(check_value(*flag, value));
    out.values_[flag->name].push_back(std::move(value));
  }
  return out;
}

std::string FlagValues::text(std::string_view name) const {
  if (is_set(name)) return values_.at(name).back();
  const Flag* flag = find(name);
  KEELSON_CHECK(flag != nullptr, "the command has this flag");
  return std::string(flag->default_value);
}

const Flag* FlagValues::find(std::string_view name) const {
  if (name == "h" || name == kHelpFlag.name) return &kHelpFlag;
  if (name == "w" || name == "o" || name == "output") name = "write-out";
  if (name == "n") name = "namespace";
  const auto found = std::ranges::find(flags_, name, &Flag::name);
  return found == flags_.end() ? nullptr : &*found;
}

absl::Status reject_empty_values(const FlagValues& flags,
                                 std::initializer_list<const char*> names) {
  for (const std::string name : names) {
    if (std::ranges::count(flags.all(name), "") > 0)
      return usage_error("--" + name + " must not be empty");
  }
  return absl::OkStatus();
}

absl::Status usage_error(const std::string& message) {
  absl::Status status = absl::InvalidArgumentError(message);
  status.SetPayload(kUsagePayload, absl::Cord());
  return status;
}

bool is_usage_error(const absl::Status& status) {
  return status.GetPayload(kUsagePayload).has_value();
}

}  // namespace keelson::cli
