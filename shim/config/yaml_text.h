// Finds the parts of a configuration file that yaml-cpp would skip without an error. Pure.
#pragma once

#include <yaml-cpp/yaml.h>

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::config {

// `text`, which may be UTF-8, UTF-16 or UTF-32, with each lone CR replaced by LF: YAML and etcd
// take it as a line end, but yaml-cpp does not. InvalidArgument for a control character, at which
// yaml-cpp may stop reading, and for a quote that is never closed, which swallows the rest.
absl::StatusOr<std::string> normalize_yaml(std::string text);

// Whether anything but comments and an empty document follows the first document.
bool has_more_documents(const std::string& yaml);

// All documents, or only the first if a later one is invalid. Throws as YAML::Load() does.
std::vector<YAML::Node> load_documents(const std::string& yaml);

}  // namespace keelson::config
