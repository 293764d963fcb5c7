// The status of its encryption keys that each instance publishes in `instances.key_ids`.
#pragma once

#include <string>
#include <string_view>

#include "backends/storage/crypt/keys/key.h"

namespace keelson::sql {

struct KeyStatus {
  std::string writes;        // crypt::Keys::rules_digest() of its writes; "" for plaintext
  crypt::InstanceKeys keys;  // without the name, which has its own column
};

// JSON. Any other input decodes as an instance without keys. Pure.
std::string encode(const KeyStatus& key_status);
KeyStatus decode_key_status(std::string_view text);

}  // namespace keelson::sql
