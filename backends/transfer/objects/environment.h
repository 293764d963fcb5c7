// Environment variables, as a function that tests can replace.
#pragma once

#include <functional>
#include <initializer_list>
#include <optional>
#include <string>

#include "backends/transfer/objects/text.h"

namespace keelson::objects {

// Looks up a variable. Called from any thread for as long as the store exists.
using Environment = std::function<std::optional<std::string>(const std::string& name)>;

// The first of these variables that is not blank, or "". Trimmed, because a value from a Kubernetes
// Secret often ends in a newline.
inline std::string first_variable(const Environment& environment,
                                  std::initializer_list<const char*> names) {
  for (const char* name : names) {
    const std::string value = environment(name).value_or("");
    if (!trim(value).empty()) return std::string(trim(value));
  }
  return "";
}

}  // namespace keelson::objects
