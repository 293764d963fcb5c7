// Precedence: a file alone if one is named; else flags, then ETCD_* variables, then defaults.
#include <algorithm>
#include <optional>
#include <utility>

#include "api/base/build_info.h"
#include "api/base/etcd_version.h"
#include "api/base/passwords.h"
#include "api/base/status.h"
#include "shim/config/arguments.h"
#include "shim/config/config.h"
#include "shim/config/console_access.h"
#include "shim/config/kine.h"
#include "shim/config/mask.h"
#include "shim/config/protections.h"
#include "shim/config/removed_flags.h"
#include "shim/config/spelling.h"
#include "shim/config/text.h"
#include "shim/config/validate.h"
#include "shim/config/warnings.h"
#include "shim/config/yaml_file.h"

namespace keelson::config {

namespace {

using base::LogLevel;

void fail(Outcome& outcome, std::string error) {
  outcome.exit_code = 1;
  outcome.notes.push_back(
      {LogLevel::kWarn, "failed to verify flags", {{"error", std::move(error)}}});
}

const std::string* find_variable(const Sources& sources, std::string_view name) {
  for (const auto& [key, value] : sources.environment) {
    if (key == name) return &value;
  }
  return nullptr;
}

// The flag whose variable `key` is a misspelling of, or null. Most unknown variables are unrelated,
// such as those that Kubernetes sets for a Service named etcd.
const FlagSpec* flag_of_misspelled_variable(std::string_view key) {
  constexpr std::string_view kPrefix = "ETCD_";
  if (!key.starts_with(kPrefix)) return nullptr;
  const FlagSpec* similar = similar_flag(key.substr(kPrefix.size()));
  const bool has_variable = similar != nullptr && !similar->name.starts_with("yaml:") &&
                            similar->group != FlagGroup::kKine;
  return has_variable && env_name(similar->name) != key ? similar : nullptr;
}

absl::Status check_misspelled_variables(const Sources& sources, const Values& used) {
  std::vector<WrittenSetting> written;
  for (const auto& [key, value] : sources.environment) {
    const FlagSpec* meant = flag_of_misspelled_variable(key);
    if (meant == nullptr) continue;
    written.push_back({meant, value, "the variable " + key,
                       "Did you mean " + env_name(meant->name) + "? Otherwise unset it."});
  }
  return check_protections(written, used);
}

Note unrecognized_variable(const std::string& key, const std::string& value) {
  constexpr char kMessage[] = "unrecognized environment variable";
  const FlagSpec* similar = flag_of_misspelled_variable(key);
  if (similar == nullptr) {
    return {LogLevel::kWarn,
            kMessage,
            {{"environment-variable", key + "=" + masked_value(key, value)}}};
  }
  return problem(kMessage, {"environment-variable", key},
                 "Did you mean " + env_name(similar->name) + "?");
}

// etcd takes values from the environment flag by flag in the order of their names, keeps the last
// error, and then looks for variables that a flag shadows or that nobody knows.
std::string read_environment(const Sources& sources, std::span<const FlagSpec> table,
                             Outcome& outcome) {
  Values& values = outcome.config.values;
  std::vector<int> order;
  for (size_t i = 0; i < table.size(); ++i) {
    if (table[i].name.starts_with("yaml:") || table[i].group == FlagGroup::kKine) continue;
    order.push_back(static_cast<int>(i));
  }
  auto name_of = [&](int flag) { return table[static_cast<size_t>(flag)].name; };
  std::sort(order.begin(), order.end(), [&](int a, int b) { return name_of(a) < name_of(b); });
  std::vector<std::string> shadowed, used{"ETCD_VERSION", "ETCD_UNSUPPORTED_ARCH"};
  std::string error;
  for (int flag : order) {
    std::string key = env_name(name_of(flag));
    if (values.is_set(flag)) {
      shadowed.push_back(key);
      continue;
    }
    const std::string* value = find_variable(sources, key);
    if (!value || value->empty() || key == "ETCD_VERSION") continue;
    used.push_back(key);
    std::string wrong = values.set(flag, *value);
    if (!wrong.empty()) {
      error = base::mask_url("invalid value " + quoted(*value) + " for " + key + ": " + wrong);
    } else {
      outcome.notes.push_back(
          {LogLevel::kInfo,
           "recognized and used environment variable",
           {{"variable-name", key}, {"variable-value", masked_value(key, *value)}}});
    }
  }
  auto contains = [](const std::vector<std::string>& list, const std::string& item) {
    return std::find(list.begin(), list.end(), item) != list.end();
  };
  for (const auto& [key, value] : sources.environment) {
    if (contains(used, key)) continue;
    if (contains(shadowed, key)) {
      outcome.exit_code = 1;
      outcome.notes.push_back({LogLevel::kFatal,
                               "conflicting environment variable is shadowed by corresponding "
                               "command-line flag (either unset environment variable or disable "
                               "flag))",
                               {{"environment-variable", key}}});
      return "";
    }
    if (key.starts_with("ETCD_")) outcome.notes.push_back(unrecognized_variable(key, value));
  }
  return error;
}

std::string advice_beside_file(const FlagSpec& spec) {
  if (spec.yaml.empty())
    return "Remove it, or do without --config-file: the file has no key for it.";
  return "Remove it, and set " + std::string(spec.yaml) + " in the file.";
}

// Names each flag and variable that the file overrides, but not its value, which may be secret.
absl::Status check_overridden(const Sources& sources, const Values& arguments, Outcome& outcome) {
  const Values& used = outcome.config.values;
  std::vector<WrittenSetting> written;
  for (const FlagSpec& spec : flag_table()) {
    if (spec.name == "version" || spec.name.starts_with("yaml:")) continue;
    const auto note = [&](std::string_view field, std::string name, const std::string& value) {
      Values wanted;
      const bool same = wanted.set(find_flag(spec.name), value).empty() &&
                        wanted.text(spec.name) == used.text(spec.name);
      if (spec.name == "config-file" && value == arguments.text(spec.name)) return;
      const std::string kind = field == "flag" ? "flag" : "environment variable";
      written.push_back({&spec, value, "beside a configuration file, the " + kind + " " + name,
                         advice_beside_file(spec)});
      outcome.notes.push_back(problem(
          kind + " is ignored because a configuration file is used", {field, std::move(name)},
          same ? "Remove it. The server uses the same value anyway." : advice_beside_file(spec)));
      outcome.notes.back().may_be_intended = same;
    };
    if (arguments.is_set(spec.name))
      note("flag", "--" + std::string(spec.name), arguments.text(spec.name));
    if (spec.name == "config-file" && arguments.text(spec.name).empty()) continue;
    const std::string etcd_name = spec.group == FlagGroup::kKine ? "" : env_name(spec.name);
    for (const std::string& key : {etcd_name, kine_env_name(spec)}) {
      const std::string* value = key.empty() ? nullptr : find_variable(sources, key);
      if (value != nullptr && !value->empty()) note("environment-variable", key, *value);
    }
  }
  return check_protections(written, used);
}

// Replaces the values of the command line with those of the file.
std::string read_config_file(const Sources& sources, const std::string& path,
                             std::span<const FlagSpec> table, Outcome& outcome) {
  const Values arguments = std::exchange(outcome.config.values, Values());
  std::string contents;
  if (std::string error = sources.read_file(path, contents); !error.empty())
    return "cannot read the configuration file: " + error;
  const absl::Status status = read_yaml(contents, outcome.config.values, outcome.notes, table);
  if (!status.ok()) return masked(base::error_text(base::with_context(path, status)));
  outcome.notes.push_back(
      {LogLevel::kInfo,
       "loaded server configuration, other configuration command line flags and "
       "environment variables will be ignored if provided",
       {{"path", path}}});
  return base::error_text(check_overridden(sources, arguments, outcome));
}

void note_special_flags(Outcome& outcome) {
  const Config& config = outcome.config;
  if (config.values.boolean("unsafe-no-fsync")) {
    // On MySQL, the flag turns off the check that the database server syncs its commits.
    const bool applies =
        base::traits(config.backend).has_files() || config.backend == base::Backend::kMysql;
    outcome.notes.push_back(
        {LogLevel::kWarn,
         applies ? "UNSAFE: --unsafe-no-fsync is set; a power failure or kernel crash WILL LOSE "
                   "acknowledged writes. Do not use it in production"
                 : "--unsafe-no-fsync has no effect: this backend writes no files",
         {{"backend", base::traits(config.backend).name}}});
  }
  if (config.values.number("bootstrap-defrag-threshold-megabytes") != 0) {
    outcome.notes.push_back({LogLevel::kInfo,
                             "Skipping defragmentation",
                             {{"reason", "checkpoints reclaim free space"}}});
  }
  if (config.gate("SetMemberLocalAddr") && first_routable_ip(config.advertise_peer).empty()) {
    outcome.notes.push_back(
        {LogLevel::kWarn,
         "unable to set a member local address due to lack of suitable local addresses",
         {}});
  }
  if (outcome.config.values.is_set("max-snapshots")) {
    outcome.notes.push_back(
        {LogLevel::kWarn,
         "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.",
         {}});
  }
  if (outcome.config.values.is_set("v2-deprecation")) {
    outcome.notes.push_back(
        {LogLevel::kWarn,
         "--v2-deprecation is deprecated and scheduled for removal in v3.8. The "
         "default value is enforced, ignoring user input.",
         {}});
  }
}

// `previous` is the argument before it, or "".
std::string describe_positional(const std::string& argument, const std::string& previous) {
  if (argument == "grpc-proxy" || argument == "gateway") {
    return "Keelson has no " + argument + " command; run 'etcd " + argument +
           " start' with Keelson's client URLs as --endpoints";
  }
  const std::string error = quoted(argument) + " is not a valid flag";
  if (previous.empty()) return error + " or command; 'keelson --help' lists them";
  bool value = false;
  if (parse_bool(argument, value) && previous.starts_with('-') &&
      previous.find('=') == std::string::npos)
    return error + "; write " + previous + "=" + argument;
  return error + "; expected --name=value, with quotes around a value that contains spaces";
}

// Installers take the first version that `etcd --version` prints, or parse the text as YAML.
std::string version_text(std::string_view program) {
  const std::string own = "Keelson Version: " + std::string(base::kKeelsonVersion) + "\n";
  const std::string etcd = "etcd Version: " + std::string(base::kEtcdVersion) + "\n";
  const bool as_etcd = program.substr(program.rfind('/') + 1) == "etcd";
  return (as_etcd ? etcd + own : own + etcd) + "Git SHA: " + std::string(base::kKeelsonCommit) +
         "\n";
}

// True when there is nothing more to do: help, version or a bad command line.
bool read_arguments(const Sources& sources, Outcome& outcome) {
  ArgumentsResult parsed = parse_arguments(sources.arguments, outcome.config.values);
  if (parsed.help) {
    outcome.show_help = true;
    outcome.exit_code = 0;
  } else if (!parsed.error.empty()) {
    outcome.err = parsed.error + "\n";
    outcome.show_usage = true;
    outcome.exit_code = 2;
  } else if (!parsed.positional.empty()) {
    const size_t first = sources.arguments.size() - parsed.positional.size();
    const std::vector<std::string> shown = masked(sources.arguments);
    fail(outcome, describe_positional(shown[first], first == 0 ? "" : shown[first - 1]));
  } else if (outcome.config.values.boolean("version")) {
    outcome.out = version_text(sources.program);
    outcome.exit_code = 0;
  }
  return outcome.exit_code >= 0;
}

// Variables and keys of the file are read only for the flags in `table`.
Outcome load_flags(const Sources& sources, std::span<const FlagSpec> table) {
  Outcome outcome;
  if (read_arguments(sources, outcome)) return outcome;
  std::string path = outcome.config.values.text("config-file");
  const std::string* named = find_variable(sources, "ETCD_CONFIG_FILE");
  if (path.empty() && named) path = *named;
  if (const std::string* value = find_variable(sources, "ETCD_VERSION")) {
    outcome.notes.push_back({LogLevel::kWarn,
                             "cannot set special environment variable",
                             {{"key", "ETCD_VERSION"}, {"value", *value}}});
  }
  std::string error = path.empty() ? read_environment(sources, table, outcome)
                                   : read_config_file(sources, path, table, outcome);
  if (outcome.exit_code >= 0) return outcome;
  if (error.empty())
    error = base::error_text(translate_renamed(outcome.config.values, outcome.notes));
  if (error.empty() && path.empty()) error = read_kine_environment(sources, outcome.config.values);
  if (error.empty()) error = translate_kine(outcome.config.values);
  if (error.empty())
    error = base::error_text(check_misspelled_variables(sources, outcome.config.values));
  if (!error.empty()) {
    fail(outcome, error);
    return outcome;
  }
  base::LogLevel level;
  const std::string& level_text = outcome.config.values.text("log-level");
  if (!parse_log_level(level_text, level)) {
    outcome.err = "invalid value " + quoted(level_text) +
                  " for --log-level: expected debug, info, warn, error, panic or fatal\n";
    outcome.exit_code = 2;
    return outcome;
  }
  error = validate(!path.empty(), outcome.config, outcome.notes);
  if (error.empty()) error = base::error_text(check_console_urls(outcome.config));
  if (!error.empty()) {
    fail(outcome, error);
  } else {
    note_special_flags(outcome);
    warn_about_settings(outcome.config, outcome.notes);
  }
  return outcome;
}

}  // namespace

Outcome load(const Sources& sources) {
  Sources cached = sources;  // the file may be a pipe, which can be read only once
  std::optional<std::string> read_error;
  std::string file;
  cached.read_file = [&](const std::string& path, std::string& contents) {
    if (!read_error) read_error = sources.read_file(path, file);
    contents = file;
    return *read_error;
  };
  Outcome outcome = load_flags(cached, flag_table());
  if (outcome.exit_code != 1) return outcome;
  // etcd 3.7 and earlier releases of Keelson ignore the variables and keys of removed flags, so
  // these must not prevent a start.
  Outcome lenient = load_flags(cached, current_flags());
  if (lenient.exit_code >= 0) return lenient;
  lenient.notes.push_back({LogLevel::kWarn,
                           "ignoring all variables and keys of flags that etcd 3.7 removed, "
                           "because one is invalid or conflicts with another setting",
                           outcome.notes.back().fields, "Replace or remove the old settings."});
  return lenient;
}

}  // namespace keelson::config
