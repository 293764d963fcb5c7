#include "api/base/digest.h"

#include <cstring>

#include "api/base/bytes.h"
#include "api/base/crc32c_portable.h"

#if defined(__x86_64__)
#include <nmmintrin.h>
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <sys/auxv.h>
#endif

namespace keelson::base {

namespace {
// Polynomials over GF(2) modulo Castagnoli's, with x^0 in the highest bit.
constexpr uint32_t crc_product(uint32_t a, uint32_t b) {
  uint32_t product = 0;
  for (; a != 0; a <<= 1) {
    product ^= b & (0u - (a >> 31));
    b = (b >> 1) ^ (0x82f63b78u & (0u - (b & 1)));
  }
  return product;
}

// Element i is x^(8 * 2^i), which shifts a remainder by 2^i bytes.
constexpr std::array<uint32_t, 64> kByteShifts = [] {
  std::array<uint32_t, 64> shifts{uint32_t{1} << 23};
  for (size_t i = 1; i < shifts.size(); ++i) shifts[i] = crc_product(shifts[i - 1], shifts[i - 1]);
  return shifts;
}();
}  // namespace

#if defined(__x86_64__)

namespace {
constexpr size_t kStripeBits = 7, kStripe = size_t{1} << kStripeBits;

// Shifts a remainder by one stripe, with a table for each of its bytes.
uint32_t skip_stripe(uint64_t crc) {
  static constexpr auto kTables = [] {
    std::array<uint32_t, 1024> tables{};
    for (uint32_t i = 0; i < tables.size(); ++i)
      tables[i] = crc_product(kByteShifts[kStripeBits], i % 256 << i / 256 * 8);
    return tables;
  }();
  uint32_t shifted = 0;
  for (size_t i = 0; i < 4; ++i) shifted ^= kTables[i * 256 + (crc >> i * 8 & 255)];
  return shifted;
}

[[gnu::target("sse4.2")]] uint32_t crc32c_sse42(uint32_t crc, std::string_view bytes) {
  uint64_t state = ~crc;
  const char* at = bytes.data();
  size_t left = bytes.size();
  // The instruction takes three cycles, but one can start in each.
  for (; left >= 3 * kStripe; at += 3 * kStripe, left -= 3 * kStripe) {
    uint64_t first = state, second = 0, third = 0;
    for (size_t i = 0; i < kStripe; i += 8) {
      first = _mm_crc32_u64(first, load_le64(at + i));
      second = _mm_crc32_u64(second, load_le64(at + kStripe + i));
      third = _mm_crc32_u64(third, load_le64(at + 2 * kStripe + i));
    }
    state = skip_stripe(skip_stripe(first) ^ second) ^ third;
  }
  for (; left >= 8; at += 8, left -= 8) {
    uint64_t word;
    std::memcpy(&word, at, 8);
    state = _mm_crc32_u64(state, word);
  }
  for (; left > 0; ++at, --left) {
    state = _mm_crc32_u8(static_cast<uint32_t>(state), static_cast<uint8_t>(*at));
  }
  return ~static_cast<uint32_t>(state);
}
}  // namespace

uint32_t crc32c(uint32_t crc, std::string_view bytes) {
  // The default processor of many hypervisors, kvm64, has no SSE 4.2.
  static const bool kHasInstructions = (__builtin_cpu_init(), __builtin_cpu_supports("sse4.2"));
  return kHasInstructions ? crc32c_sse42(crc, bytes) : crc32c_portable(crc, bytes);
}

#elif defined(__aarch64__)

namespace {
[[gnu::target("+crc")]] uint32_t crc32c_arm64(uint32_t crc, std::string_view bytes) {
  crc = ~crc;
  const char* at = bytes.data();
  size_t left = bytes.size();
  for (; left >= 8; at += 8, left -= 8) {
    uint64_t word;
    std::memcpy(&word, at, 8);
    crc = __crc32cd(crc, word);
  }
  for (; left > 0; ++at, --left) crc = __crc32cb(crc, static_cast<uint8_t>(*at));
  return ~crc;
}
}  // namespace

uint32_t crc32c(uint32_t crc, std::string_view bytes) {
  // The instructions are optional in ARMv8.0.
  static const bool kHasInstructions = (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
  return kHasInstructions ? crc32c_arm64(crc, bytes) : crc32c_portable(crc, bytes);
}

#else

uint32_t crc32c(uint32_t crc, std::string_view bytes) {
  return crc32c_portable(crc, bytes);
}

#endif

uint32_t crc32c_concat(uint32_t first, uint32_t second, uint64_t second_size) {
  for (size_t i = 0; second_size != 0; ++i, second_size >>= 1) {
    if (second_size & 1) first = crc_product(kByteShifts[i], first);
  }
  return first ^ second;
}

uint64_t fnv1a64(std::string_view bytes) {
  uint64_t hash = 0xcbf29ce484222325ull;
  for (unsigned char c : bytes) hash = (hash ^ c) * 0x100000001b3ull;
  return hash;
}

}  // namespace keelson::base
