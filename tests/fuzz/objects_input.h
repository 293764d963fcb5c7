// The input format that fuzz_objects shares with its seeds.
#pragma once

#include <string_view>

namespace keelson::fuzz {

// The first byte. All but kConfig are followed by responses, each of them a line with the status,
// lines of "name:value", an empty line and the body. A response without a status is a lost
// connection.
enum class ObjectsInput : char {
  kConfig,
  kList,
  kListWithWebIdentity,
  kRead,
  kPut,
  kRemove,
  kAbort,
  kCount
};

inline constexpr char kEndOfResponse = '\x1e';
inline constexpr std::string_view kAwsSecret = "wJalrXUtnFEMI/K7MDENG";

}  // namespace keelson::fuzz
