// `keelson encryption status`, `verify` and `rotate`: they ask a running server.
#pragma once

#include <string>
#include <vector>

#include "api/model/encryption.h"

namespace keelson::main {

// `arguments` are those behind the command's name. The exit code: 1 where the server refuses, or
// what it has is not as it should be; 2 for wrong usage.
int status_command(const std::vector<std::string>& arguments);
int verify_command(const std::vector<std::string>& arguments);
int rotate_command(const std::vector<std::string>& arguments);

// For people: a line for each key, and what is not as the configuration says. Pure.
std::string status_table(const model::EncryptionReport& report);
// {"seeds":[{"id","key","made_ms","writes","values","bytes"}],"plain":{"values","bytes"},
// "revision","conforms","complaint","exposed"}. `id` is a text: many readers of JSON round such
// numbers.
std::string status_json(const model::EncryptionReport& report);

}  // namespace keelson::main
