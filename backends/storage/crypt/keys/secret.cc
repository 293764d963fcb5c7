#include "backends/storage/crypt/keys/secret.h"

#include <openssl/rand.h>
#include <sodium/core.h>
#include <sodium/utils.h>

#include <cstring>

#include "api/base/check.h"

namespace keelson::crypt {
namespace {

std::shared_ptr<char[]> allocate_locked(size_t size) {
  static const bool ready = sodium_init() >= 0;
  KEELSON_CHECK(ready, "libsodium is initialised");
  // Beyond the limit on locked memory the allocation is not locked, but still has guard pages.
  auto* bytes = static_cast<char*>(sodium_malloc(size));
  KEELSON_CHECK(bytes != nullptr, "memory for a key is allocated");
  return {bytes, [](char* memory) { sodium_free(memory); }};
}

}  // namespace

Secret::Secret(std::string_view bytes) : size_(bytes.size()) {
  const std::shared_ptr<char[]> copy = allocate_locked(size_);
  std::memcpy(copy.get(), bytes.data(), size_);
  bytes_ = copy;
}

Secret Secret::random(size_t size) {
  const std::shared_ptr<char[]> bytes = allocate_locked(size);
  random_bytes(bytes.get(), size);
  Secret out;
  out.bytes_ = bytes;
  out.size_ = size;
  return out;
}

void wipe(std::string& bytes) {
  bytes.resize(bytes.capacity());
  sodium_memzero(bytes.data(), bytes.size());
  bytes.clear();
}

void wipe(void* bytes, size_t size) {
  sodium_memzero(bytes, size);
}

void random_bytes(void* out, size_t size) {
  KEELSON_CHECK(RAND_bytes(static_cast<unsigned char*>(out), static_cast<int>(size)) == 1,
                "the random number generator works");
}

void random_nonce(void* out, size_t size) {
  struct Pool {
    char bytes[4096];
    size_t used = sizeof bytes;
  };
  thread_local Pool pool;
  KEELSON_CHECK(size <= sizeof pool.bytes, "a nonce fits in the pool");
  if (pool.used + size > sizeof pool.bytes) {
    random_bytes(pool.bytes, sizeof pool.bytes);
    pool.used = 0;
  }
  std::memcpy(out, pool.bytes + pool.used, size);
  pool.used += size;
}

}  // namespace keelson::crypt
