// What differs for tests in a build with ASan or TSan.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>

namespace keelson::tests {

#if defined(KEELSON_ASAN) || defined(KEELSON_TSAN)
inline constexpr bool kSanitized = true;
#else
inline constexpr bool kSanitized = false;
#endif

// The rounds of a long test. A sanitizer slows each of them, so it runs a tenth.
constexpr uint64_t scaled_rounds(uint64_t usual) {
  return kSanitized ? std::max<uint64_t>(usual / 10, 1) : usual;
}

// Of this process; 0 with a sanitizer, whose quarantine and shadow memory would count too.
inline size_t resident_bytes() {
  size_t pages = 0, resident = 0;
  if (!kSanitized) std::ifstream("/proc/self/statm") >> pages >> resident;
  return resident * static_cast<size_t>(getpagesize());
}

}  // namespace keelson::tests
