// The one place that decides which values the console may receive. Pure.
#pragma once

#include <string_view>

#include "backends/storage/crypt/keys/keys.h"

namespace keelson::console {

// Why the value must not leave the server, as a sentence for the operator; "" if it may.
// `newest_value` is the key's last value. If that is confidential, so are its earlier versions,
// which kube-apiserver may have written before it began to encrypt them.
std::string_view reason_to_hide(const crypt::Keys& keys, std::string_view key,
                                std::string_view value, std::string_view newest_value);

}  // namespace keelson::console
