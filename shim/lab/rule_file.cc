#include "shim/lab/rule_file.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "api/kubernetes/resources.h"
#include "shim/config/yaml_rules.h"

namespace keelson::lab {
namespace {

using config::invalid_at;

// The readers of values say only what they expected. Their caller adds the line and the field.
absl::Status expected(const std::string& what) {
  return absl::InvalidArgumentError("expected " + what);
}

absl::Status read_whole_number(const std::string& text, uint64_t least, uint64_t& out) {
  if (absl::SimpleAtoi(text, &out) && out >= least) return absl::OkStatus();
  return expected(absl::StrCat("a whole number of at least ", least));
}

absl::Status read_probability(const std::string& text, double& out) {
  if (absl::SimpleAtod(text, &out) && out > 0 && out <= 1) return absl::OkStatus();
  return expected("a number above 0 and at most 1, such as 0.05");
}

absl::Status read_action(const std::string& text, Action& out) {
  const auto* found = std::ranges::find(kActionNames, text);
  if (found == kActionNames.end())
    return expected("delay, fail-before, fail-after, hold-watch, end-watch or compact");
  out = static_cast<Action>(found - kActionNames.begin());
  return absl::OkStatus();
}

absl::Status read_resource(const std::string& text, std::string& out) {
  for (const kubernetes::Resource& resource : kubernetes::built_in_resources()) {
    const std::string name(resource.name);
    if (text != name && text != name + "." + std::string(resource.group)) continue;
    out = name;
    return absl::OkStatus();
  }
  const bool has_group = std::ranges::count(text, '.') >= 2;  // a custom group has a dot too
  const bool is_lower_case =
      text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") == text.npos;
  if (!has_group || !is_lower_case) {
    return expected(
        "the plural of a built-in resource such as pods, or that of a custom resource with its "
        "group such as widgets.example.com; other keys are selected by prefix");
  }
  out = text;
  return absl::OkStatus();
}

absl::Status add_operation(const std::string& text, std::vector<Operation>& out) {
  const size_t known = out.size();
  for (size_t i = 0; i < kOperationNames.size(); ++i) {
    const auto operation = static_cast<Operation>(i);
    const std::string_view group = is_write(operation) ? "write" : "read";
    if (text == name_of(operation) || text == group) out.push_back(operation);
  }
  if (out.size() > known) return absl::OkStatus();
  return expected("get, list, create, update, delete, read or write, or a list of them in [ ]");
}

absl::Status read_operations(const YAML::Node& value, std::vector<Operation>& out) {
  if (!value.IsSequence() || value.size() == 0) return add_operation(value.Scalar(), out);
  for (const auto& item : value) KEELSON_RETURN_IF_ERROR(add_operation(item.Scalar(), out));
  return absl::OkStatus();
}

absl::Status read_text(const std::string& text, std::string& out) {
  out = text;
  return text.empty() ? expected("one value") : absl::OkStatus();
}

absl::Status read_prefix(const std::string& text, std::string& out) {
  if (text.find('*') != text.npos) return expected("the start of the keys, without a wildcard");
  return read_text(text, out);
}

absl::Status read_field(const std::string& name, const YAML::Node& value, Rule& rule) {
  const std::string& text = value.Scalar();  // empty for a list or a map
  if (name == "name") return read_text(text, rule.name);
  if (name == "action") return read_action(text, rule.action);
  if (name == "resource") return read_resource(text, rule.resource);
  if (name == "prefix") return read_prefix(text, rule.prefix);
  if (name == "operations") return read_operations(value, rule.operations);
  if (name == "caller") return read_text(text, rule.caller);
  if (name == "skip") return read_whole_number(text, 0, rule.skip);
  if (name == "probability") return read_probability(text, rule.probability);
  if (name == "count") return read_whole_number(text, 1, rule.count.emplace());
  if (name == "duration") {
    KEELSON_ASSIGN_OR_RETURN(rule.duration, Distribution::parse(text));
    return absl::OkStatus();
  }
  return expected(
      "one of the fields action, duration, resource, prefix, operations, caller, probability, "
      "count, skip and name");
}

// Calls `read` for each field of a map, and returns their names.
absl::StatusOr<std::set<std::string>> read_fields(const YAML::Node& map, const auto& read) {
  std::set<std::string> names;
  for (const auto& field : map) {
    const std::string& name = field.first.Scalar();
    if (!names.insert(name).second)
      return invalid_at(field.first.Mark(),
                        name + " is given twice; each rule starts with a hyphen");
    const absl::Status status = read(name, field.second);
    if (!status.ok()) return invalid_at(field.first.Mark(), name + ": " + base::error_text(status));
  }
  return names;
}

absl::StatusOr<Rule> read_rule(const YAML::Node& node) {
  const YAML::Mark mark = node.Mark();
  if (!node.IsMap())
    return invalid_at(mark, "expected a rule that starts with a hyphen and a field");
  Rule rule;
  rule.name = absl::StrCat("line-", mark.line + 1);
  const auto read = [&rule](const std::string& name, const YAML::Node& value) {
    return read_field(name, value, rule);
  };
  KEELSON_ASSIGN_OR_RETURN(const std::set<std::string> given, read_fields(node, read));

  if (!given.contains("action")) return invalid_at(mark, "the rule has no action");
  const std::string action(name_of(rule.action));
  if (has_duration(rule.action) && !given.contains("duration"))
    return invalid_at(mark, action + " needs a duration");
  if (!has_duration(rule.action) && given.contains("duration"))
    return invalid_at(mark, action + " takes no duration");
  if (!applies_to_reads(rule.action) && !std::ranges::all_of(rule.operations, is_write))
    return invalid_at(mark, action + " applies only to the operations create, update and delete");
  return rule;
}

absl::StatusOr<Rules> read_rules(const YAML::Node& root) {
  // An empty file is an error too: it is what a full disk leaves of an edit.
  if (!root.IsMap() || !root["rules"] || !root["rules"].IsSequence()) {
    return invalid_at(root.Mark(),
                      R"(expected "rules:" with a list of rules, or "rules: []" for none)");
  }
  Rules rules;
  const auto read = [&rules](const std::string& name, const YAML::Node& value) {
    if (name == "seed") return read_whole_number(value.Scalar(), 0, rules.seed);
    return name == "rules" ? absl::OkStatus() : expected("only the fields seed and rules here");
  };
  KEELSON_RETURN_IF_ERROR(read_fields(root, read).status());

  std::set<std::string> names;
  for (const auto& node : root["rules"]) {
    KEELSON_ASSIGN_OR_RETURN(Rule rule, read_rule(node));
    if (!names.insert(rule.name).second)
      return invalid_at(node.Mark(), "another rule has the name " + rule.name + "; set a name");
    rules.list.push_back(std::move(rule));
  }
  return rules;
}

}  // namespace

absl::StatusOr<Rules> parse_rule_file(const std::string& text) {
  return config::parse_yaml_rules(text, "indent with spaces", read_rules);
}

}  // namespace keelson::lab
