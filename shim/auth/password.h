// Password hashes in the format of Go's bcrypt, computed by libxcrypt. Thread-safe. Hashing and
// matching take tens of milliseconds at the default cost: never call them on an I/O thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "api/model/errors.h"

namespace keelson::auth {

// Rejects more than 72 bytes, as Go does, and a NUL byte, at which libxcrypt would stop reading.
model::Error check_new_password(std::string_view password);

// Empty if libxcrypt fails. REQUIRES: check_new_password() passed; `cost` is from 4 to 31.
std::optional<std::string> hash_password(const std::string& password, int cost);

// As in Go, only the first 72 bytes count. False if they contain a NUL or `hash` is not bcrypt's.
bool password_matches(std::string_view password, std::string_view hash);

}  // namespace keelson::auth
