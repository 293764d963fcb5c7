// Key material. It lies in memory of its own: locked, so that it is never swapped out, left out of
// core files, and wiped at its end. What is derived from it for one record is wiped by whoever
// derives it.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace keelson::crypt {

// Immutable, cheap to copy, thread-safe. Each takes three pages or more: for keys, not for data.
class Secret {
 public:
  Secret() = default;
  // A copy. Whoever had the bytes wipes them, with wipe().
  explicit Secret(std::string_view bytes);
  static Secret random(size_t size);

  std::string_view view() const { return {bytes_.get(), size_}; }
  bool empty() const { return size_ == 0; }

 private:
  std::shared_ptr<const char[]> bytes_;
  size_t size_ = 0;
};

// Overwrites what the compiler would let stay, the capacity beyond the end included.
void wipe(std::string& bytes);
void wipe(void* bytes, size_t size);

// Wipes a string at the end of the block.
class Wiped {
 public:
  Wiped() = default;
  ~Wiped() { wipe(text); }
  Wiped(const Wiped&) = delete;
  Wiped& operator=(const Wiped&) = delete;

  std::string text;
};

// Random bytes that nobody can foretell. Thread-safe.
void random_bytes(void* out, size_t size);
// The same for what is written beside the sealed bytes, where everybody may read it: a few bytes
// each time, drawn many at once.
void random_nonce(void* out, size_t size);

}  // namespace keelson::crypt
