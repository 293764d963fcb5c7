// A small value that one thread replaces and any thread reads, whole and without a lock.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <type_traits>

namespace keelson::base {

// A sequence lock. Readers write no shared memory, so they do not slow each other down.
template <class T>
class Published {
  static_assert(std::is_trivially_copyable_v<T>);

 public:
  Published() { set(T()); }

  // One thread at a time.
  void set(const T& value) {
    Words words{};
    std::memcpy(words.data(), &value, sizeof value);
    // Readers use the other copy meanwhile, so none waits for a writer that was preempted.
    const uint64_t version = version_.load(std::memory_order_relaxed) + 1;
    Copy& copy = copies_[version % 2];
    for (size_t i = 0; i < kWords; ++i) copy[i].store(words[i], std::memory_order_release);
    version_.store(version, std::memory_order_release);
  }

  // Thread-safe.
  T get() const {
    Words words{};
    uint64_t version = 0;
    do {
      version = version_.load(std::memory_order_acquire);
      const Copy& copy = copies_[version % 2];
      for (size_t i = 0; i < kWords; ++i) words[i] = copy[i].load(std::memory_order_acquire);
    } while (version != version_.load(std::memory_order_acquire));
    T value;
    std::memcpy(static_cast<void*>(&value), words.data(), sizeof value);
    return value;
  }

 private:
  static constexpr size_t kWords = (sizeof(T) + sizeof(uint64_t) - 1) / sizeof(uint64_t);
  using Words = std::array<uint64_t, kWords>;
  using Copy = std::array<std::atomic<uint64_t>, kWords>;

  std::atomic<uint64_t> version_{0};
  std::array<Copy, 2> copies_{};
};

}  // namespace keelson::base
