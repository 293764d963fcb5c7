// The flags of a subcommand: their description, parser and usage errors. No I/O, no shared state.
#pragma once

#include <initializer_list>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/status.h"

namespace keelson::cli {

struct Flag {
  std::string_view name;  // without dashes
  // A placeholder such as NAME, choices such as "table|json", or "" for a boolean flag. Shells
  // complete FILE and DIR as paths.
  std::string_view value;
  std::string_view help;  // sentences; shell completions show only the first
  std::string_view default_value = {};
  bool secret = false;  // the value may contain a password or token

  bool is_boolean() const { return value.empty(); }
  bool has_choices() const { return value.find('|') != std::string_view::npos; }
  // "--name VALUE".
  std::string synopsis() const {
    return "--" + std::string(name) + (is_boolean() ? "" : " ") + std::string(value);
  }
  // Whether the default is anything other than empty or false.
  bool has_default() const { return !default_value.empty() && default_value != "false"; }
};

// Every command accepts it without listing it.
inline constexpr Flag kHelpFlag = {"help", "", "Print help and exit. Short form: -h."};

class FlagValues {
 public:
  // Accepts --flag=value and --flag value, with one or two dashes, -h for --help, -n for
  // --namespace, and -w, -o or --output for --write-out. text() gives the last occurrence. Fails
  // with a usage error. `flags` outlives the result.
  static absl::StatusOr<FlagValues> parse(std::span<const Flag> flags,
                                          std::span<const std::string> arguments,
                                          bool takes_operands = false);

  bool is_set(std::string_view name) const { return values_.contains(name); }
  // The value given, or the default. REQUIRES: the command has this flag.
  std::string text(std::string_view name) const;
  // Every value given, for a flag that may be repeated.
  std::vector<std::string> all(std::string_view name) const {
    return is_set(name) ? values_.at(name) : std::vector<std::string>();
  }
  bool boolean(std::string_view name) const { return text(name) == "true"; }
  // The arguments that belong to no flag.
  const std::vector<std::string>& operands() const { return operands_; }

 private:
  const Flag* find(std::string_view name) const;

  std::span<const Flag> flags_;
  std::map<std::string_view, std::vector<std::string>> values_;
  std::vector<std::string> operands_;
};

// REQUIRES: the command has --write-out.
inline bool wants_json(const FlagValues& flags) {
  return flags.text("write-out") == "json";
}

// A usage error if one of these flags has an empty value, as from a shell variable that is not set.
absl::Status reject_empty_values(const FlagValues& flags, std::initializer_list<const char*> names);

// An invalid command line, which exits with 2. The code InvalidArgument alone does not imply that:
// an invalid input file has it too, and exits with 1.
absl::Status usage_error(const std::string& message);
bool is_usage_error(const absl::Status& status);

}  // namespace keelson::cli
