// A sum of bytes that no caller corrects by hand: each part of it is an object, which takes its
// bytes out of the sum when it is destroyed.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

#include "api/base/check.h"

namespace keelson::base {

// Thread-safe. It must outlive its reservations, which its destructor checks.
class ByteAccount {
 public:
  // Moves with the data that it stands for. One thread at a time. By default it is empty.
  class Reservation {
   public:
    Reservation() = default;
    Reservation(Reservation&& other) noexcept { merge(std::move(other)); }
    Reservation& operator=(Reservation&& other) noexcept {
      release();
      merge(std::move(other));
      return *this;
    }
    ~Reservation() { release(); }

    int64_t bytes() const { return bytes_; }
    // Takes over the bytes of `other`. REQUIRES: one is empty, or both are of the same account.
    void merge(Reservation&& other) {
      ByteAccount* const account = std::exchange(other.account_, nullptr);
      if (account == nullptr) return;
      if (account_ == nullptr) account_ = account;
      KEELSON_CHECK(account_ == account, "bytes do not move between accounts");
      bytes_ += std::exchange(other.bytes_, 0);
    }
    void release() {
      ByteAccount* const account = std::exchange(account_, nullptr);
      if (account == nullptr) return;
      account->reserved_.fetch_sub(std::exchange(bytes_, 0), std::memory_order_relaxed);
    }

   private:
    friend class ByteAccount;
    Reservation(ByteAccount& account, int64_t bytes) : account_(&account), bytes_(bytes) {}

    ByteAccount* account_ = nullptr;
    int64_t bytes_ = 0;
  };

  ByteAccount() = default;
  ByteAccount(const ByteAccount&) = delete;
  ByteAccount& operator=(const ByteAccount&) = delete;
  ~ByteAccount() { KEELSON_CHECK(reserved() == 0, "no reservation outlives its account"); }

  [[nodiscard]] Reservation reserve(int64_t bytes) {
    KEELSON_CHECK(bytes >= 0, "a reservation has no negative size");
    if (bytes == 0) return {};
    reserved_.fetch_add(bytes, std::memory_order_relaxed);
    return {*this, bytes};
  }
  // The sum of the reservations that exist.
  int64_t reserved() const { return reserved_.load(std::memory_order_relaxed); }

 private:
  std::atomic<int64_t> reserved_{0};
};

}  // namespace keelson::base
