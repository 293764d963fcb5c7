// Converts to absl::string_view, which is a distinct type in the Abseil of Debian 12.
#pragma once

#include <string_view>

#include "absl/strings/string_view.h"

namespace keelson::crypt {

inline absl::string_view absl_view(std::string_view text) {
  return {text.data(), text.size()};
}

}  // namespace keelson::crypt
