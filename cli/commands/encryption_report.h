// The output of `keelson encryption status`. Pure.
#pragma once

#include <string>

#include "api/proto/encryption.pb.h"

namespace keelson::cli {

inline constexpr char kEncryptionIsOff[] =
    "Encryption at rest is off: the server runs without an encryption configuration.\n";

// A row for each DEK seed, followed by pending work and warnings.
std::string status_table(const EncryptionStatusResponse& status);
// {"seeds":[{"id","key","made_ms","writes","values","bytes"}],"plain":{"values","bytes"},
// "revision","conforms","complaint","exposed"}. `id` is a string because many JSON parsers round
// 64-bit numbers.
std::string status_json(const EncryptionStatusResponse& status);

}  // namespace keelson::cli
