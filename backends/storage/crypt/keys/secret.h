// Key material, kept in dedicated memory that is locked against swapping, excluded from core dumps,
// and wiped when freed. Code that derives a per-record key from it must wipe that key.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace keelson::crypt {

// Immutable, cheap to copy, thread-safe. Each uses at least three pages, so use it only for keys.
class Secret {
 public:
  Secret() = default;
  // Copies `bytes`. The caller must wipe() the original.
  explicit Secret(std::string_view bytes);
  static Secret random(size_t size);

  std::string_view view() const { return {bytes_.get(), size_}; }
  bool empty() const { return size_ == 0; }

 private:
  std::shared_ptr<const char[]> bytes_;
  size_t size_ = 0;
};

// Zeroes memory in a way that the compiler cannot optimise out, including a string's spare
// capacity.
void wipe(std::string& bytes);
void wipe(void* bytes, size_t size);

// A string that is wiped on destruction.
class Wiped {
 public:
  Wiped() = default;
  ~Wiped() { wipe(text); }
  Wiped(const Wiped&) = delete;
  Wiped& operator=(const Wiped&) = delete;

  std::string text;
};

// Cryptographically secure random bytes. Thread-safe.
void random_bytes(void* out, size_t size);
// Like random_bytes(), but served from a per-thread buffer. Only for short public values, such as
// nonces.
void random_nonce(void* out, size_t size);

}  // namespace keelson::crypt
