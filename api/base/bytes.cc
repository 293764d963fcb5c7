#include "api/base/bytes.h"

#include <bit>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace keelson::base {

static_assert(std::endian::native == std::endian::little);

std::string hex16(uint64_t v) {
  return absl::StrCat(absl::Hex(v, absl::kZeroPad16));
}

std::string hex_id(uint64_t v) {
  return absl::StrCat(absl::Hex(v));
}

std::string hex_bytes(std::string_view bytes) {
  return absl::BytesToHexString({bytes.data(), bytes.size()});
}

}  // namespace keelson::base
