#include "cli/commands/server_flags.h"

#include <iterator>

namespace keelson::cli {

namespace {

// In the order of config::FlagGroup.
constexpr std::string_view kGroupTitles[] = {"Member",
                                             "Clustering",
                                             "TLS and security",
                                             "Authentication",
                                             "Logging",
                                             "Metrics",
                                             "Maintenance and tuning",
                                             "Backends, memory and encryption",
                                             "kine compatibility",
                                             "Flags of etcd 3.5 and 3.6",
                                             "Other"};
static_assert(std::size(kGroupTitles) == static_cast<size_t>(config::FlagGroup::kOther) + 1);

std::string_view string_placeholder(std::string_view name) {
  for (const std::string_view suffix : {"-file", "-cacert", "-cert", "-key", "-config"}) {
    if (name.ends_with(suffix)) return "FILE";
  }
  return name.ends_with("-dir") ? "DIR" : "VALUE";
}

std::string_view placeholder(const config::FlagSpec& spec) {
  using config::FlagType;
  switch (spec.type) {
    case FlagType::kBool:
    case FlagType::kIgnored:
      return "";
    case FlagType::kChoice:
      return spec.choices;
    case FlagType::kInt:
    case FlagType::kUint:
    case FlagType::kUint32:
    case FlagType::kInt64:
    case FlagType::kUint64:
    case FlagType::kYears:
      return "N";
    case FlagType::kBytes:
    case FlagType::kSignedBytes:
    case FlagType::kMebibytes:
      return "SIZE";
    case FlagType::kDuration:
    case FlagType::kMilliseconds:
    case FlagType::kSeconds:
      return "DURATION";
    case FlagType::kUrls:
    case FlagType::kOrigins:
      return "URL,...";
    case FlagType::kList:
    case FlagType::kNames:
      return "VALUE,...";
    case FlagType::kGates:
      return "NAME=BOOL,...";
    case FlagType::kString:
      break;
  }
  return string_placeholder(spec.name);
}

}  // namespace

bool is_file_only(const config::FlagSpec& spec) {
  return spec.name.starts_with("yaml:");
}

std::vector<ServerFlagGroup> server_flag_groups() {
  std::vector<ServerFlagGroup> groups;
  for (const std::string_view title : kGroupTitles) groups.push_back({title, {}});
  for (const config::FlagSpec& spec : config::flag_table()) {
    if (!is_file_only(spec)) groups[static_cast<size_t>(spec.group)].flags.push_back(spec);
  }
  return groups;
}

Flag to_flag(const config::FlagSpec& spec) {
  return {spec.name, placeholder(spec), spec.help, spec.fallback};
}

std::string help_of(const config::FlagSpec& spec) {
  if (spec.handling != config::Handling::kRefused) return std::string(spec.help);
  return "Only the default is accepted: " + std::string(spec.help) + ".";
}

}  // namespace keelson::cli
