#include "shim/quota/account.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/check.h"
#include "api/base/seconds.h"
#include "shim/diagnostics/text.h"
#include "shim/quota/kubernetes.h"

namespace keelson::quota {
namespace {

constexpr std::hash<std::string_view> kHash;
// Members may spend the same token at once. The debt is repaid up to a second of the rate, or up to
// this many puts. More would block this member for long after one without limits took a flood.
constexpr double kMinDebt = 8;

}  // namespace

std::string display_name(std::string_view prefix) {
  constexpr size_t kMaxShown = 512;
  const std::string shown = diagnostics::printable(prefix.substr(0, kMaxShown));
  // The hash keeps the series of the metrics distinct.
  return prefix.size() <= kMaxShown ? shown : absl::StrCat(shown, "...", absl::Hex(kHash(prefix)));
}

void Account::resize(std::string_view key, int64_t old_bytes, int64_t bytes) {
  const int added = (bytes > 0 ? 1 : 0) - (old_bytes > 0 ? 1 : 0);
  bytes_ += bytes - old_bytes;
  keys_ += added;
  if (added != 0 && is_api_server_key(key)) api_server_keys_ += added;
}

bool Account::is_exempt(std::string_view key, int64_t bytes, bool creates) const {
  return bytes <= kMaxExemptBytes && (!creates || api_server_keys_ < kMaxExemptKeys) &&
         is_api_server_key(key);
}

void Account::refill(base::MonotonicTime now) {
  if (now <= refilled_) return;
  tokens_ += limits_.writes_per_second.value_or(0) * base::seconds(now - refilled_);
  refilled_ = now;
}

void Account::apply(std::string_view key, int64_t old_bytes, int64_t bytes,
                    base::MonotonicTime now) {
  resize(key, old_bytes, bytes);
  if (bytes_ <= limits_.bytes.value_or(bytes_)) {
    if (!grown_from_.empty()) grown_from_ = {};
  } else if (bytes == 0) {
    grown_from_.erase(kHash(key));
  } else if (old_bytes > 0 && bytes > old_bytes) {
    // A larger step was admitted while there was room, and must not prevent the key's deletion.
    grown_from_.try_emplace(kHash(key), std::max(old_bytes, bytes - kHeadroom));
  }
  if (bytes == 0) return;
  ++counters_.writes;
  unreserved_.puts = std::max<int64_t>(unreserved_.puts - 1, 0);
  unreserved_.bytes = unreserved_.puts == 0 ? 0 : std::max<int64_t>(unreserved_.bytes - bytes, 0);
  if (!limits_.writes_per_second || is_exempt(key, bytes, old_bytes == 0)) return;
  if (prepaid_ > 0) {
    --prepaid_;
    return;
  }
  refill(now);
  tokens_ = std::max(tokens_ - 1, -std::max(*limits_.writes_per_second, kMinDebt));
}

bool Account::has_ample_room(int64_t bytes, base::MonotonicTime now) {
  constexpr int64_t kMargin = 64;
  const int64_t puts = (unreserved_.puts + 1) * kMargin;
  if (limits_.keys && keys_ + pending_.keys + puts > *limits_.keys) return false;
  if (limits_.bytes &&
      bytes_ + pending_.bytes + (unreserved_.bytes + bytes) * kMargin > *limits_.bytes)
    return false;
  return !limits_.writes_per_second || static_cast<double>(puts) <= spendable_tokens(now);
}

void Account::admit_unreserved(int64_t bytes) {
  unreserved_.bytes += bytes;
  ++unreserved_.puts;
  prepay(1);
}

double Account::spendable_tokens(base::MonotonicTime now) {
  refill(now);
  return tokens_ = std::min(tokens_, limits_.burst);
}

void Account::prepay(int64_t puts) {
  admitted_any_ = true;
  prepaid_ += puts;
  tokens_ -= static_cast<double>(puts);
}

void Account::add(const model::PlannedPut& put, Charge& charge) const {
  if (is_exempt(put.key, put.bytes, put.old_bytes == 0)) return;
  ++charge.puts;
  if (put.bytes <= put.old_bytes) return;
  charge.bytes += put.bytes - put.old_bytes;
  if (put.old_bytes == 0) {
    ++charge.keys;
    charge.beyond_headroom = true;
  }
  // The rest reads the value, so it is skipped while there is room.
  if (charge.beyond_headroom || !limits_.bytes) return;
  if (bytes_ + pending_.bytes + charge.bytes <= *limits_.bytes) return;
  const auto grown = grown_from_.find(kHash(put.key));
  const int64_t growth = put.bytes - (grown == grown_from_.end() ? put.old_bytes : grown->second);
  charge.beyond_headroom =
      growth > kHeadroom && (growth > kTerminatingHeadroom || !is_terminating(put.value));
}

absl::Status Account::check(std::string_view prefix, const Charge& charge,
                            base::MonotonicTime now) {
  using diagnostics::format_bytes;
  const auto reject = [&](int64_t& counter, const auto&... reason) {
    ++counter;
    counters_.last_rejection = now;
    return absl::ResourceExhaustedError(
        absl::StrCat("keelson: quota exceeded for prefix ", display_name(prefix), ": ", reason...));
  };
  const int64_t keys = keys_ + pending_.keys, bytes = bytes_ + pending_.bytes;
  if (charge.keys > 0 && limits_.keys && keys + charge.keys > *limits_.keys) {
    return reject(counters_.rejected_keys, keys, " of ", *limits_.keys,
                  " keys are in use, and the request adds ", charge.keys);
  }
  if (charge.beyond_headroom && limits_.bytes && bytes + charge.bytes > *limits_.bytes) {
    return reject(counters_.rejected_bytes, format_bytes(bytes), " of ",
                  format_bytes(*limits_.bytes), " are in use, and the request adds ",
                  format_bytes(charge.bytes));
  }
  if (charge.puts == 0 || !limits_.writes_per_second) return absl::OkStatus();
  const auto puts = static_cast<double>(charge.puts);
  if (puts <= spendable_tokens(now)) return absl::OkStatus();
  if (puts > limits_.burst) {
    return reject(counters_.rejected_rate, "the request has ", charge.puts,
                  " puts, but the burst is ", limits_.burst);
  }
  return reject(counters_.rejected_rate, "more than ", *limits_.writes_per_second,
                " writes per second");
}

void Account::reserve(const Charge& charge) {
  pending_.bytes += charge.bytes;
  pending_.keys += charge.keys;
  pending_.puts += charge.puts;
  prepay(charge.puts);
}

// A put whose comparison failed gets no refund, since it has gone through the log too.
void Account::release(const Charge& charge) {
  KEELSON_CHECK(charge.puts <= pending_.puts, "only a reserved charge is released");
  pending_.bytes -= charge.bytes;
  pending_.keys -= charge.keys;
  pending_.puts -= charge.puts;
  prepaid_ = std::min(prepaid_, pending_.puts + unreserved_.puts);
}

void Account::inherit(Account& old) {
  counters_ = old.counters_;
  const bool same_rate = limits_.writes_per_second == old.limits_.writes_per_second &&
                         limits_.burst == old.limits_.burst;
  if (same_rate) {
    tokens_ = old.tokens_;
    refilled_ = old.refilled_;
  }
  if (!same_rate || limits_.bytes != old.limits_.bytes || limits_.keys != old.limits_.keys)
    counters_.last_rejection.reset();
  grown_from_ = std::exchange(old.grown_from_, {});
}

bool Account::rejecting(base::MonotonicTime now) const {
  return counters_.last_rejection && now - *counters_.last_rejection < std::chrono::minutes(1);
}

bool Account::idle(base::MonotonicTime now) {
  refill(now);
  return keys_ == 0 && pending_.puts == 0 && tokens_ >= limits_.burst && !rejecting(now);
}

model::QuotaUsage Account::usage(base::MonotonicTime now) const {
  return {.prefix = {},
          .limits = {limits_.bytes, limits_.keys, limits_.writes_per_second},
          .bytes = bytes_,
          .keys = keys_,
          .writes = counters_.writes,
          .rejected_bytes = counters_.rejected_bytes,
          .rejected_keys = counters_.rejected_keys,
          .rejected_rate = counters_.rejected_rate,
          .rejecting = rejecting(now)};
}

}  // namespace keelson::quota
