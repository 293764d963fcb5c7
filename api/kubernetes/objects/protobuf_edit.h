// Changes fields of an object in Protobuf, and keeps all others as they are. Pure, and safe for
// arbitrary input.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace keelson::kubernetes {

std::string without_fields(std::string_view message, std::initializer_list<uint32_t> numbers);

// The stored value, in whose object the top-level field `number` has this content.
// REQUIRES: parse_envelope(value).
std::string with_object_field(std::string_view value, uint32_t number, std::string_view content);

}  // namespace keelson::kubernetes
