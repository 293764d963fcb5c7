#include "shim/transport/http2/huffman.h"

#include <array>
#include <cstdint>

namespace keelson::transport {
namespace {

constexpr int kSymbols = 257, kEndOfString = 256;
constexpr int kShortest = 5, kLongest = 30;

// Bits of the code of each byte and of the end of a string, as letters: A is 5. The codes follow
// from that: shorter ones come first, equally long ones in the order of their symbols, each one
// higher than the one before.
constexpr std::string_view kLengths =
    "ISXXXXXXXTZXXZXXXXXXXXZXXXXXXXXXBFFHIBDGFFDGDBBBAAABBBBBBBCDKBHF"
    "IBCCCCCCCCCCCCCCCCCCCCCCDCDIOIJBKABABABBBACCBBBABCBAABCCCCCKGJIX"
    "PRPPRRRSRSSSSSTSTTRSTSSSSQRSRSSTRQPRRSSQSRRTQRSSQQRQSRSSPRRRSRRS"
    "VVPORSRUVVVWWVTUOQVWWVWTQQVVXWWWPTPQRQQSRRUUTTVSVWVVWWWWWXWWWWWV"
    "Z";
static_assert(kLengths.size() == kSymbols);

struct Symbol {
  uint16_t value = 0;
  uint8_t bits = 0;  // 0: the code is longer than the table's index
};

struct Code {
  static constexpr int kIndexBits = 10;
  std::array<Symbol, 1 << kIndexBits> direct;
  std::array<uint16_t, kSymbols> ordered{};  // by code
  // For each length: the first code behind those of it, with its highest bit as bit 31, and where
  // the codes of this length begin in `ordered` and in bits.
  std::array<uint32_t, kLongest + 1> limit{}, first{};
  std::array<uint16_t, kLongest + 1> place{};
};

consteval Code make_code() {
  Code code;
  uint64_t next = 0;  // with its highest bit as bit 31
  uint16_t count = 0;
  for (int bits = kShortest; bits <= kLongest; ++bits) {
    code.first[static_cast<size_t>(bits)] = static_cast<uint32_t>(next);
    code.place[static_cast<size_t>(bits)] = count;
    for (uint16_t symbol = 0; symbol < kSymbols; ++symbol) {
      if (kLengths[symbol] - 'A' + kShortest != bits) continue;
      code.ordered[count++] = symbol;
      if (bits <= Code::kIndexBits) {
        const size_t begin = next >> (32 - Code::kIndexBits);
        for (size_t i = 0; i < size_t{1} << (Code::kIndexBits - bits); ++i)
          code.direct[begin + i] = {symbol, static_cast<uint8_t>(bits)};
      }
      next += uint64_t{1} << (32 - bits);
    }
    code.limit[static_cast<size_t>(bits)] =
        next > UINT32_MAX ? UINT32_MAX : static_cast<uint32_t>(next);
  }
  return code;
}
constexpr Code kCode = make_code();

// The symbol that begins with the highest of `bits`.
Symbol symbol_of(uint64_t bits) {
  const Symbol direct = kCode.direct[bits >> (64 - Code::kIndexBits)];
  if (direct.bits != 0) [[likely]]
    return direct;
  const auto window = static_cast<uint32_t>(bits >> 32);
  size_t length = Code::kIndexBits + 1;
  while (length < kLongest && window >= kCode.limit[length]) ++length;
  const uint32_t rank = (window - kCode.first[length]) >> (32 - length);
  return {kCode.ordered[kCode.place[length] + rank], static_cast<uint8_t>(length)};
}

}  // namespace

bool huffman_decode(std::string_view code, std::string& out) {
  out.clear();
  uint64_t bits = 0;  // those not used yet, from the highest on
  int have = 0;
  size_t at = 0;
  while (true) {
    for (; have <= 56 && at < code.size(); have += 8)
      bits |= uint64_t{static_cast<uint8_t>(code[at++])} << (56 - have);
    const Symbol symbol = symbol_of(bits);
    if (symbol.bits > have) break;
    if (symbol.value == kEndOfString) return false;
    out.push_back(static_cast<char>(symbol.value));
    bits <<= symbol.bits;
    have -= symbol.bits;
  }
  return have < 8 && bits == ~(~uint64_t{0} >> have);
}

}  // namespace keelson::transport
