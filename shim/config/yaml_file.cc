#include "shim/config/yaml_file.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdlib>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "api/base/duration_text.h"
#include "api/base/status.h"
#include "shim/config/bare_numbers.h"
#include "shim/config/mask.h"
#include "shim/config/protections.h"
#include "shim/config/spelling.h"
#include "shim/config/text.h"
#include "shim/config/yaml_text.h"

namespace keelson::config {

namespace {

// What a node is once YAML has become JSON, which is how etcd reads it.
enum class Kind { kNull, kBool, kNumber, kString, kArray, kObject };

bool one_of(std::string_view text, std::initializer_list<std::string_view> words) {
  return std::any_of(words.begin(), words.end(),
                     [&](std::string_view word) { return base::equal_ignoring_case(text, word); });
}

// A plain scalar that reads as a number: decimal, with fraction and exponent, or 0x, 0o, 0b.
bool is_number(const std::string& text) {
  int64_t integer = 0;
  if (parse_signed(text, integer) != ParseStatus::kSyntax) return true;
  if (text.empty() || text.find_first_not_of("+-.0123456789eE") != std::string::npos) return false;
  if (text.find_first_of("0123456789") == std::string::npos) return false;
  char* end = nullptr;
  std::strtod(text.c_str(), &end);
  return *end == '\0';
}

Kind kind_of(const YAML::Node& node) {
  if (node.IsSequence()) return Kind::kArray;
  if (node.IsMap()) return Kind::kObject;
  if (!node.IsScalar()) return Kind::kNull;
  if (node.Tag() == "!") return Kind::kString;  // in quotes
  const std::string& text = node.Scalar();
  if (text.empty() || text == "~" || one_of(text, {"null"})) return Kind::kNull;
  if (one_of(text, {"true", "false", "yes", "no", "on", "off"})) return Kind::kBool;
  return is_number(text) ? Kind::kNumber : Kind::kString;
}

absl::Status error_at(const YAML::Mark& mark, const std::string& message) {
  return absl::InvalidArgumentError(absl::StrCat("line ", mark.line + 1, ": ", message));
}

bool is_numeric(FlagType type) {
  using enum FlagType;
  return std::ranges::count(std::array{kInt, kUint, kUint32, kInt64, kUint64, kDuration, kBytes,
                                       kSignedBytes, kMebibytes, kMilliseconds, kSeconds, kYears},
                            type) != 0;
}

// A whole number as digits: JSON has one kind of number, so 1e2 is 100. False when it is none.
bool whole_number(const std::string& text, std::string& out) {
  int64_t integer = 0;
  uint64_t natural = 0;
  if (parse_signed(text, integer) == ParseStatus::kOk) {
    out = std::to_string(integer);
    return true;
  }
  if (parse_unsigned(text, natural) == ParseStatus::kOk) {
    out = std::to_string(natural);
    return true;
  }
  double value = std::strtod(text.c_str(), nullptr);
  if (value != std::trunc(value) || std::fabs(value) >= 9.2e18) return false;
  out = std::to_string(static_cast<int64_t>(value));
  return true;
}

absl::StatusOr<std::string> list_text(const FlagSpec& spec, const YAML::Node& node) {
  using enum FlagType;
  if (std::ranges::count(std::array{kList, kNames, kUrls, kOrigins, kGates}, spec.type) == 0)
    return absl::InvalidArgumentError("expected " + valid_forms(spec) + ", not a list");
  std::string joined;
  for (const YAML::Node& item : node) {
    if (item.IsSequence() || item.IsMap())
      return absl::InvalidArgumentError("expected a list of strings");
    if (!joined.empty()) joined.push_back(',');
    if (kind_of(item) != Kind::kNull) joined.append(item.Scalar());
  }
  return joined;
}

// The value as its flag would be given.
absl::StatusOr<std::string> flag_text(const FlagSpec& spec, const YAML::Node& node) {
  const Kind kind = kind_of(node);
  if (kind == Kind::kArray) return list_text(spec, node);
  if (kind == Kind::kObject)
    return absl::InvalidArgumentError("expected " + valid_forms(spec) + ", not a mapping");
  const std::string& text = node.Scalar();
  if (spec.type == FlagType::kOrigins && text.empty()) return std::string(spec.fallback);
  if (spec.type == FlagType::kBool && (kind == Kind::kBool || one_of(text, {"y", "n"})))
    return one_of(text, {"true", "yes", "y", "on"}) ? "true" : "false";
  if (kind == Kind::kBool) {
    // "backup-url: off" does not name a directory.
    return absl::InvalidArgumentError("expected " + valid_forms(spec) +
                                      ", but YAML reads this word as a boolean");
  }
  std::string digits;
  if (!is_numeric(spec.type) || !is_number(text) || !whole_number(text, digits)) return text;
  int64_t number = 0;
  if (parse_signed(digits, number) != ParseStatus::kOk) return digits;
  KEELSON_RETURN_IF_ERROR(check_bare_number(spec, number));
  return spec.type == FlagType::kDuration ? base::duration_text(base::Duration(number)) : digits;
}

absl::Status set_one(int flag, const YAML::Node& node, Values& values, std::vector<Note>& notes) {
  if (kind_of(node) == Kind::kNull) return absl::OkStatus();
  const FlagSpec& spec = flag_table()[static_cast<size_t>(flag)];
  const absl::StatusOr<std::string> text = flag_text(spec, node);
  // An error would make load() drop the keys of all removed flags, which earlier releases applied.
  if (absl::IsOutOfRange(text.status()) && spec.handling == Handling::kRenamed) {
    notes.push_back(problem("key in the configuration file is ignored",
                            {"key", std::string(spec.yaml)},
                            "Correct the value: " + base::error_text(text.status()) + "."));
    return absl::OkStatus();
  }
  const std::string error = text.ok() ? values.set(flag, *text) : base::error_text(text.status());
  if (error.empty()) return absl::OkStatus();
  const std::string shown =
      node.IsScalar() ? quoted(masked_value(spec.name, node.Scalar())) + " " : "";
  return error_at(node.Mark(),
                  "invalid value " + shown + "for " + std::string(spec.yaml) + ": " + error);
}

// The last value of `key` in the map, whatever its case; an undefined node without one.
YAML::Node member(const YAML::Node& map, std::string_view key) {
  YAML::Node found(YAML::NodeType::Undefined);
  for (const auto& pair : map) {
    if (pair.first.IsScalar() && base::equal_ignoring_case(pair.first.Scalar(), key))
      found.reset(pair.second);
  }
  return found;
}

enum class KeyKind { kUnknown, kSection, kValue };

KeyKind kind_of_key(std::string_view path) {
  for (const FlagSpec& spec : flag_table()) {
    if (base::equal_ignoring_case(spec.yaml, path)) return KeyKind::kValue;
    if (spec.yaml.size() > path.size() && spec.yaml[path.size()] == '.' &&
        base::equal_ignoring_case(spec.yaml.substr(0, path.size()), path)) {
      return KeyKind::kSection;
    }
  }
  return KeyKind::kUnknown;
}

// The flag that was meant by `key` under `section`, which is "" at the top level. Null if none.
const FlagSpec* meant_flag(const std::string& section, std::string_view key) {
  const std::string name(key.substr(std::min(key.find_first_not_of('-'), key.size())));
  const std::string side = section.starts_with("peer") ? "peer" : "client";
  const std::string candidates[] = {
      // Other keys of a TLS section are too similar to this one, which the file lacks.
      name == "crl-file" ? side + "-crl-file" : "", section.empty() ? "" : section + "." + name,
      name,
      section.empty() ? "" : section + "-" + name,  // as in "backup: {url: ...}"
      side + "-transport-security." + name};
  for (const std::string& candidate : candidates) {
    if (const FlagSpec* similar = similar_flag(candidate)) return similar;
  }
  return nullptr;
}

std::string where_key_belongs(const FlagSpec& flag) {
  if (flag.yaml.empty())
    return "The file has no key for --" + std::string(flag.name) + "; it only works as a flag.";
  const size_t dot = flag.yaml.rfind('.');
  if (dot == std::string_view::npos)
    return "Did you mean " + std::string(flag.yaml) + ", at the top level?";
  return "Did you mean " + std::string(flag.yaml.substr(dot + 1)) + ", indented under " +
         std::string(flag.yaml.substr(0, dot)) + "?";
}

constexpr char kSeparatorAdvice[] = "Write a colon and a space after the key.";

std::string unknown_key_advice(const std::string& section, const std::string& key) {
  if (key == "<<") return "Merge keys are not supported. Write the settings out.";
  if (key.find_first_of(":=") != std::string::npos) return kSeparatorAdvice;
  const FlagSpec* meant = meant_flag(section, key);
  return meant ? where_key_belongs(*meant) : "Remove it, or look up the key in the flag reference.";
}

// Finds what the file says about each flag, wherever it says so: under a misspelled key, at the
// wrong level, under a key that is repeated, or in a further document.
class SettingFinder {
 public:
  void search(const YAML::Node& map, const std::string& section, int depth = 0) {
    constexpr int kMaxDepth = 3;  // that of the deepest key in the table
    // An alias has the position of its anchor, and may repeat it any number of times.
    if (!map.IsMap() || depth > kMaxDepth || !visited_.emplace(map.Mark().pos, depth).second)
      return;
    for (const auto& pair : map) {
      if (!pair.first.IsScalar()) continue;
      const std::string& key = pair.first.Scalar();
      if (!pair.second.IsMap()) {
        add(section, pair.first, pair.second);
      } else if (key == "<<") {
        search(pair.second, section, depth + 1);
      } else {
        search(pair.second, section.empty() ? key : section + "." + key, depth + 1);
      }
    }
  }

  const std::vector<WrittenSetting>& found() const { return found_; }

 private:
  void add(const std::string& section, const YAML::Node& key, const YAML::Node& value) {
    // Without a space after its colon, a key includes the value, which may be secret.
    const size_t separator = key.Scalar().find_first_of(":=");
    const bool includes_value = separator != std::string::npos;
    if (!includes_value && kind_of(value) == Kind::kNull) return;
    const std::string name = key.Scalar().substr(0, separator);
    const FlagSpec* flag = meant_flag(section, name);
    if (flag == nullptr) return;
    // In a file of etcd, "endpoints" is no misspelling of kine's flag.
    if (flag->group == FlagGroup::kKine && flag->name != name) return;
    const std::string place = absl::StrCat("line ", key.Mark().line + 1, ": the key ", name);
    if (includes_value) {
      found_.push_back({flag, key.Scalar().substr(separator + 1), place, kSeparatorAdvice});
      return;
    }
    const std::string path = section.empty() ? name : section + "." + name;
    const bool is_in_place = base::equal_ignoring_case(path, flag->yaml);
    found_.push_back(
        {flag, flag_text(*flag, value).value_or(value.Scalar()), place,
         is_in_place ? "Write each key and section once, in one YAML document, without merge keys."
                     : where_key_belongs(*flag)});
  }

  std::set<std::pair<int, int>> visited_;  // positions and depths
  std::vector<WrittenSetting> found_;
};

absl::Status check_ignored_keys(const std::string& yaml, const Values& used) {
  SettingFinder finder;
  for (const YAML::Node& document : load_documents(yaml)) finder.search(document, "");
  return check_protections(finder.found(), used);
}

// Follows sections of the table only, so what an alias repeats is not walked again and again.
void note_ignored_keys(const YAML::Node& map, const std::string& section,
                       std::vector<Note>& notes) {
  std::set<std::string> seen;
  for (const auto& pair : map) {
    if (!pair.first.IsScalar()) continue;
    const std::string& key = pair.first.Scalar();
    const std::string path = section.empty() ? key : section + "." + key;
    const KeyKind kind = key.find('.') == std::string::npos ? kind_of_key(path) : KeyKind::kUnknown;
    if (kind == KeyKind::kUnknown) {
      // Without a space after its colon, a key includes the value, which may be secret.
      const std::string shown = path.substr(0, path.find_first_of(":="));
      notes.push_back(problem("unknown key in the configuration file is ignored", {"key", shown},
                              unknown_key_advice(section, key)));
    } else if (!seen.insert(absl::AsciiStrToLower(key)).second) {
      notes.push_back(problem("key is repeated in the configuration file", {"key", path},
                              "Only the last one counts. Merge them."));
    } else if (kind == KeyKind::kSection && member(map, key).IsMap()) {
      note_ignored_keys(member(map, key), path, notes);
    }
  }
}

absl::Status read_document(const YAML::Node& root, Values& values, std::vector<Note>& notes,
                           std::span<const FlagSpec> table) {
  if (kind_of(root) == Kind::kNull) {
    notes.push_back(problem("the configuration file has no settings", {"flag", "--config-file"},
                            "The server uses the defaults. Check that this is the right file."));
    return absl::OkStatus();
  }
  if (!root.IsMap())
    return error_at(root.Mark(), "expected lines of the form \"key: value\", such as \"name: m1\"");
  for (size_t i = 0; i < table.size(); ++i) {
    if (table[i].yaml.empty()) continue;
    YAML::Node node;
    node.reset(root);
    std::string section;
    for (std::string_view part : split(table[i].yaml, '.')) {
      if (kind_of(node) == Kind::kNull) break;
      if (!node.IsMap()) {
        return error_at(node.Mark(),
                        "expected indented lines of the form \"key: value\" under " + section);
      }
      section = part;
      node.reset(member(node, part));
      if (!node.IsDefined()) break;
    }
    if (node.IsDefined())
      KEELSON_RETURN_IF_ERROR(set_one(static_cast<int>(i), node, values, notes));
  }
  note_ignored_keys(root, "", notes);
  return absl::OkStatus();
}

}  // namespace

absl::Status read_yaml(const std::string& text, Values& values, std::vector<Note>& notes,
                       std::span<const FlagSpec> table) {
  KEELSON_ASSIGN_OR_RETURN(const std::string yaml, normalize_yaml(text));
  // The library reports by exceptions; they end here.
  try {
    KEELSON_RETURN_IF_ERROR(read_document(YAML::Load(yaml), values, notes, table));
    KEELSON_RETURN_IF_ERROR(check_ignored_keys(yaml, values));
  } catch (const YAML::Exception& error) {
    return error_at(error.mark, "invalid YAML (" + error.msg +
                                    "); expected \"key: value\" lines that are indented with "
                                    "spaces, with quotes around values that contain special "
                                    "characters");
  }
  if (has_more_documents(yaml)) {
    notes.push_back(problem("only the first YAML document of the configuration file is read",
                            {"flag", "--config-file"},
                            "Remove the --- between them, and indent all top-level keys alike."));
  }
  return absl::OkStatus();
}

}  // namespace keelson::config
