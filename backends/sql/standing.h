// What the processes that share a database tell each other of their encryption keys: the column
// `key_ids` of the table `instances`.
#pragma once

#include <string>
#include <string_view>

#include "backends/crypt/keys/key.h"

namespace keelson::sql {

struct Standing {
  std::string writes;        // crypt::Keys::mark() of all that it writes; "": plain text
  crypt::InstanceKeys keys;  // without the name, which has its own column
};

// JSON. Anything else is the standing of an earlier release without keys. Pure; any bytes are safe.
std::string encode(const Standing& standing);
Standing decode_standing(std::string_view text);

}  // namespace keelson::sql
