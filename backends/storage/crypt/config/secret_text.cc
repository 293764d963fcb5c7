#include "backends/storage/crypt/config/secret_text.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>

namespace keelson::crypt {
namespace {

// A token is kTokenStart, a decimal number and kTokenEnd.
constexpr std::string_view kTokenStart = "MASKED";
constexpr char kTokenEnd = 'X';
// Shorter words may be syntax: `null`, `%YAML 1.1`, `|+2`.
constexpr size_t kMinMaskedBytes = 5;
// Bounds a scalar whose escapes spell tokens. No configuration file is this large.
constexpr size_t kMaxScalarBytes = size_t{2} << 20;

bool is_base64(char each) {
  return (each >= 'A' && each <= 'Z') || (each >= 'a' && each <= 'z') ||
         (each >= '0' && each <= '9') || each == '+' || each == '/' || each == '=';
}

// The code point of a UTF-16 surrogate pair; 0 if the units are not a pair.
uint32_t join_surrogates(uint32_t high, uint32_t low) {
  if ((high & 0xfc00) != 0xd800 || (low & 0xfc00) != 0xdc00) return 0;
  return 0x10000 + ((high & 0x3ff) << 10) + (low & 0x3ff);
}

void append_utf8(uint32_t point, std::string& out) {
  constexpr uint32_t kLeadBits[] = {0, 0xc0, 0xe0, 0xf0};
  int rest = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  out += static_cast<char>(kLeadBits[rest] | point >> (6 * rest));
  while (rest-- > 0) out += static_cast<char>(0x80 | (point >> (6 * rest) & 0x3f));
}

// Not iconv, whose internal buffers cannot be wiped.
std::string_view to_utf8(std::string_view text, std::string& storage) {
  if (text.starts_with("\xef\xbb\xbf")) return text.substr(3);
  if (!text.starts_with("\xff\xfe") && !text.starts_with("\xfe\xff")) return text;
  const size_t high = text.front() == '\xff' ? 1 : 0;
  const auto unit = [&](size_t at) -> uint32_t {
    if (at + 1 >= text.size()) return 0;
    return static_cast<uint8_t>(text[at + high]) * 256u + static_cast<uint8_t>(text[at + 1 - high]);
  };
  storage.reserve(2 * text.size());  // growing would leave a copy behind
  for (size_t at = 2; at < text.size(); at += 2) {
    const uint32_t pair = join_surrogates(unit(at), unit(at + 2));
    append_utf8(pair != 0 ? pair : unit(at), storage);
    if (pair != 0) at += 2;
  }
  return storage;
}

// Copies the escape sequence at the start of `text` and returns its length. JSON spells some
// characters as surrogate pairs, which YAML forbids.
size_t copy_escape(std::string_view text, bool json, std::string& out) {
  const char kind = text.size() > 1 ? text[1] : '\0';
  if (json && kind == 'u' && text.size() >= 12 && text.substr(6, 2) == "\\u") {
    uint32_t high = 0, low = 0;
    std::from_chars(text.data() + 2, text.data() + 6, high, 16);
    std::from_chars(text.data() + 8, text.data() + 12, low, 16);
    if (const uint32_t pair = join_surrogates(high, low); pair != 0) {
      append_utf8(pair, out);
      return 12;
    }
  }
  const size_t digits = kind == 'x' ? 2 : kind == 'u' ? 4 : kind == 'U' ? 8 : 0;
  size_t length = kind == '\\' ? 2 : 1;
  while (length < std::min(2 + digits, text.size()) && is_base64(text[length])) ++length;
  out += text.substr(0, length);
  return length;
}

}  // namespace

SecretText::SecretText(std::string_view text) {
  text = to_utf8(text, transcoded_.text);
  const size_t first = text.find_first_not_of(" \t\r\n");
  const bool json = first != std::string_view::npos && text[first] == '{';
  // Equal words get equal tokens, so that aliases still match their anchors.
  std::map<std::string_view, size_t> numbers;
  while (!text.empty()) {
    auto length = static_cast<size_t>(std::ranges::find_if_not(text, is_base64) - text.begin());
    if (length >= kMinMaskedBytes) {
      const auto [word, added] = numbers.emplace(text.substr(0, length), words_.size());
      if (added) words_.push_back(word->first);
      masked_.append(kTokenStart).append(std::to_string(word->second)).push_back(kTokenEnd);
    } else if (text.front() == '\\') {
      length = copy_escape(text, json, masked_);
    } else if (text.front() == '\r') {
      length = text.starts_with("\r\n") ? 2 : 1;
      masked_ += '\n';
    } else {
      length = std::max<size_t>(length, 1);
      masked_ += text.substr(0, length);
    }
    text.remove_prefix(length);
  }
}

// Consumes one token or one character of `scalar` and returns the text that it stands for.
std::string_view SecretText::next_chunk(std::string_view& scalar) const {
  if (scalar.starts_with(kTokenStart)) {
    size_t number = words_.size();
    const char* end = scalar.data() + scalar.size();
    const char* at = std::from_chars(scalar.data() + kTokenStart.size(), end, number).ptr;
    if (number < words_.size() && at != end && *at == kTokenEnd) {
      scalar = std::string_view(at + 1, end);
      return words_[number];
    }
  }
  const std::string_view character = scalar.substr(0, 1);
  scalar.remove_prefix(1);
  return character;
}

void SecretText::unmask(std::string_view scalar, std::string& out) const {
  size_t size = 0;
  for (std::string_view rest = scalar; !rest.empty() && size < kMaxScalarBytes;) {
    size += next_chunk(rest).size();
  }
  out.clear();
  out.reserve(size);  // growing would leave a copy behind
  while (out.size() < size) out += next_chunk(scalar);
}

}  // namespace keelson::crypt
