// What this program was built from. Constant. A module that uses them links the library build_info.
#pragma once

#include <string_view>

namespace keelson::base {

// As in CMakeLists.txt, such as "1.2.3".
extern const std::string_view kKeelsonVersion;
// Twelve hexadecimal digits, with "-dirty" if tracked files had changes; or "unknown".
extern const std::string_view kKeelsonCommit;

}  // namespace keelson::base
