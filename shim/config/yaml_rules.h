// What the parsers of YAML files with rules share. Pure.
#pragma once

#include <yaml-cpp/yaml.h>

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "api/base/utf8.h"
#include "shim/config/yaml_text.h"

namespace keelson::config {

// InvalidArgument, with the line if the mark has one.
inline absl::Status invalid_at(const YAML::Mark& mark, const std::string& problem) {
  const std::string line = mark.is_null() ? "" : absl::StrCat("line ", mark.line + 1, ": ");
  return absl::InvalidArgumentError(line + base::printable(problem));
}

// Calls `read` with the root of the only document in `text`. `advice` ends the message of a syntax
// error.
template <class Rules>
absl::StatusOr<Rules> parse_yaml_rules(const std::string& text, std::string_view advice,
                                       absl::StatusOr<Rules> (*read)(const YAML::Node&)) {
  KEELSON_ASSIGN_OR_RETURN(const std::string yaml, normalize_yaml(text));
  try {
    const YAML::Node root = YAML::Load(yaml);
    if (has_more_documents(yaml))
      return absl::InvalidArgumentError("expected one YAML document; remove the --- between them");
    return read(root);
  } catch (const YAML::Exception& error) {
    return invalid_at(error.mark, "invalid YAML (" + error.msg + "); " + std::string(advice));
  }
}

}  // namespace keelson::config
