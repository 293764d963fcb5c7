#include "shim/quota/quota_file.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/base/size_text.h"
#include "api/base/status.h"
#include "shim/config/yaml_rules.h"

namespace keelson::quota {
namespace {

using config::invalid_at;

constexpr double kMaxLimit = 0x1p53;

absl::Status read_pattern(const YAML::Mark& mark, std::string text, std::string& out) {
  if (text.empty()) return invalid_at(mark, "prefix must be a text such as /registry/{resource}/");
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view directory = rest.substr(0, std::min(rest.find('/'), rest.size()) + 1);
    rest.remove_prefix(directory.size());
    if (directory == kAnyDirectory || directory == kAnyResource) continue;
    // "/registry/pods/*" may mean all Pods or each namespace, so the slash is not added.
    if (directory.find_first_of("*{}") != std::string_view::npos) {
      return invalid_at(mark, "in the prefix " + text +
                                  ", a wildcard must be a whole directory with its slash: */ or "
                                  "{resource}/; a prefix covers all keys below it without one");
    }
  }
  out = std::move(text);
  return absl::OkStatus();
}

absl::Status read_field(const YAML::Node& key, const std::string& text, Rule& rule) {
  const std::string& name = key.Scalar();
  if (name == "prefix") return read_pattern(key.Mark(), text, rule.pattern);
  const auto set = [&](std::optional<double>& limit, std::optional<double> value,
                       const char* expected) {
    limit = text == "unlimited" && name != "burst" ? kUnlimited : value;
    // Keelson's flags take 0 for "no limit", and here it would reject every write.
    if (limit != value || (value > 0 && value <= kMaxLimit)) return absl::OkStatus();
    return invalid_at(key.Mark(), absl::StrCat(name, " is \"", text, "\"; expected ", expected));
  };
  std::optional<double> whole, decimal;
  if (uint64_t parsed = 0; absl::SimpleAtoi(text, &parsed)) whole = parsed;
  if (double parsed = 0; absl::SimpleAtod(text, &parsed) && parsed > 0) decimal = parsed;
  if (name == "bytes" || name == "bytes-per-second") {
    return set(name == "bytes" ? rule.bytes : rule.bytes_per_second, base::parse_size(text),
               "a size above 0 such as 2Mi, or unlimited");
  }
  if (name == "keys") return set(rule.keys, whole, "a whole number above 0, or unlimited");
  if (name == "writes-per-second")
    return set(rule.writes_per_second, decimal, "a number above 0, or unlimited");
  if (name == "burst") return set(rule.burst, whole, "a whole number above 0");
  return invalid_at(key.Mark(), "unknown field \"" + name +
                                    "\"; expected prefix, bytes, keys, writes-per-second, burst or "
                                    "bytes-per-second");
}

absl::StatusOr<Rule> read_rule(const YAML::Node& node) {
  if (!node.IsMap())
    return invalid_at(node.Mark(), "expected a rule that starts with \"- prefix: \"");
  Rule rule;
  std::set<std::string> seen;
  for (const auto& field : node) {
    if (!seen.insert(field.first.Scalar()).second) {
      return invalid_at(field.first.Mark(),
                        field.first.Scalar() + " is given twice; each rule starts with a hyphen");
    }
    KEELSON_RETURN_IF_ERROR(read_field(field.first, field.second.Scalar(), rule));
  }
  if (rule.pattern.empty()) return invalid_at(node.Mark(), "the rule has no prefix");
  if (rule.burst && rule.writes_per_second.value_or(kUnlimited) == kUnlimited)
    return invalid_at(node.Mark(), "burst needs a number for writes-per-second in the same rule");
  if (!rule.bytes && !rule.keys && !rule.writes_per_second && !rule.bytes_per_second) {
    return invalid_at(node.Mark(),
                      "the rule sets none of bytes, keys, writes-per-second and bytes-per-second");
  }
  return rule;
}

absl::StatusOr<Rules> read_rules(const YAML::Node& root) {
  // An empty file is an error too: it is what a full disk leaves of an edit.
  if (!root.IsMap() || root.size() != 1 || !root["quotas"] || !root["quotas"].IsSequence()) {
    return absl::InvalidArgumentError(
        R"(expected only "quotas:" with a list of rules, or "quotas: []" for none)");
  }
  std::vector<Rule> list;
  std::set<std::string> seen;
  for (const auto& node : root["quotas"]) {
    KEELSON_ASSIGN_OR_RETURN(Rule rule, read_rule(node));
    if (!seen.insert(rule.pattern).second)
      return invalid_at(node.Mark(), "the prefix " + rule.pattern + " has a rule already");
    list.push_back(std::move(rule));
  }
  Rules rules(std::move(list));
  for (const auto& node : root["quotas"]) {
    const std::string prefix = node["prefix"].Scalar();
    const auto others = rules.rules_of(prefix + "/");
    if (prefix.ends_with('/') || others.empty()) continue;
    return invalid_at(node.Mark(), "the prefix " + prefix + " must end with a slash to override " +
                                       rules.all()[others[0]].pattern);
  }
  return rules;
}

}  // namespace

absl::StatusOr<Rules> parse_quota_file(const std::string& text) {
  return config::parse_yaml_rules(text, "indent with spaces, and put quotes around the prefixes",
                                  read_rules);
}

}  // namespace keelson::quota
