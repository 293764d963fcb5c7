#include "shim/quota/account.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/check.h"
#include "api/base/size_text.h"
#include "api/base/utf8.h"
#include "api/kubernetes/envelope.h"
#include "api/kubernetes/system_keys.h"

namespace keelson::quota {
namespace {

constexpr std::hash<std::string_view> kHash;

}  // namespace

std::string display_name(std::string_view prefix) {
  constexpr size_t kMaxShown = 512;
  const std::string shown = base::printable(prefix.substr(0, kMaxShown));
  // The hash keeps the series of the metrics distinct.
  return prefix.size() <= kMaxShown ? shown : absl::StrCat(shown, "...", absl::Hex(kHash(prefix)));
}

void Account::resize(std::string_view key, int64_t old_bytes, int64_t bytes) {
  const int added = (bytes > 0 ? 1 : 0) - (old_bytes > 0 ? 1 : 0);
  bytes_ += bytes - old_bytes;
  keys_ += added;
  if (added != 0 && kubernetes::is_api_server_key(key)) api_server_keys_ += added;
}

bool Account::is_exempt(std::string_view key, int64_t bytes, bool creates) const {
  return bytes <= kMaxExemptBytes && (!creates || api_server_keys_ < kMaxExemptKeys) &&
         kubernetes::is_api_server_key(key);
}

void Counters::report(model::QuotaUsage& out) const {
  out.writes = writes;
  out.written_bytes = written_bytes;
  out.rejected_bytes = rejected_bytes;
  out.rejected_keys = rejected_keys;
  out.rejected_rate = rejected_put_rate + rejected_byte_rate;
  out.rejected_byte_rate = rejected_byte_rate;
}

void Account::increment(int64_t Counters::*counter, int64_t amount) {
  counters_.*counter += amount;
  totals_.*counter += amount;
}

void Account::track_headroom(std::string_view key, int64_t old_bytes, int64_t bytes) {
  if (!over_bytes() && keys_ <= max_keys_.value_or(keys_)) {
    bootstrap_bytes_ = 0;
  } else if ((old_bytes == 0 || bytes == 0) && kubernetes::is_bootstrap_key(key)) {
    const int64_t size = std::max({old_bytes, bytes, kMinBootstrapObjectBytes});
    bootstrap_bytes_ = std::max<int64_t>(bootstrap_bytes_ + (bytes == 0 ? -size : size), 0);
  }
  if (!over_bytes()) {
    if (!grown_from_.empty()) grown_from_ = {};
  } else if (bytes == 0) {
    grown_from_.erase(kHash(key));
  } else if (old_bytes > 0 && bytes > old_bytes) {
    // A larger step was admitted while there was room, and must not prevent the key's deletion.
    const int64_t headroom =
        kubernetes::is_bootstrap_key(key) ? kLargeHeadroom : model::kQuotaHeadroom;
    grown_from_.try_emplace(kHash(key), std::max(old_bytes, bytes - headroom));
  }
}

void Account::apply(std::string_view key, int64_t old_bytes, int64_t bytes, RateCost cost,
                    base::MonotonicTime now) {
  resize(key, old_bytes, bytes);
  track_headroom(key, old_bytes, bytes);
  if (bytes == 0) return;
  increment(&Counters::writes);
  increment(&Counters::written_bytes, bytes);
  unreserved_.puts = std::max<int64_t>(unreserved_.puts - 1, 0);
  unreserved_.bytes = unreserved_.puts == 0 ? 0 : std::max<int64_t>(unreserved_.bytes - bytes, 0);
  if (is_exempt(key, bytes, old_bytes == 0)) return;
  put_tokens_.apply(cost.puts, now);
  byte_tokens_.apply(cost.bytes, now);
}

bool Account::has_ample_room(int64_t bytes, RateCost cost, base::MonotonicTime now) {
  constexpr int64_t kMargin = 64;
  const int64_t puts = (unreserved_.puts + 1) * kMargin;
  if (max_keys_ && keys_ + pending_.keys + puts > *max_keys_) return false;
  if (max_bytes_ && bytes_ + pending_.bytes + (unreserved_.bytes + bytes) * kMargin > *max_bytes_)
    return false;
  return (cost.puts == 0 || static_cast<double>(puts) <= put_tokens_.spendable(now)) &&
         (cost.bytes == 0 || byte_tokens_.spendable(now) > 0);
}

void Account::admit_unreserved(int64_t bytes, RateCost cost) {
  unreserved_.bytes += bytes;
  ++unreserved_.puts;
  prepay(cost);
}

void Account::prepay(RateCost cost) {
  admitted_any_ = true;
  put_tokens_.prepay(cost.puts);
  byte_tokens_.prepay(cost.bytes);
}

void Account::add(const model::PlannedPut& put, RateCost cost, Charge& charge) const {
  const bool creates = put.old_bytes == 0;
  if (is_exempt(put.key, put.bytes, creates)) return;
  ++charge.puts;
  charge.cost.add(cost);
  if (put.bytes <= put.old_bytes) return;
  charge.bytes += put.bytes - put.old_bytes;
  if (creates) {
    const bool admitted_anyway = put.bytes <= kLargeHeadroom &&
                                 bootstrap_bytes_ + pending_.bytes < kMaxBootstrapBytes &&
                                 kubernetes::is_bootstrap_key(put.key);
    ++charge.keys;
    if (!admitted_anyway) charge.needs_keys = charge.needs_bytes = true;
    return;
  }
  // The rest reads the value, so it is skipped while there is room.
  if (charge.needs_bytes || !max_bytes_) return;
  if (bytes_ + pending_.bytes + charge.bytes <= *max_bytes_) return;
  const auto grown = grown_from_.find(kHash(put.key));
  const int64_t growth = put.bytes - (grown == grown_from_.end() ? put.old_bytes : grown->second);
  charge.needs_bytes = growth > model::kQuotaHeadroom &&
                       (growth > kLargeHeadroom || !(kubernetes::is_bootstrap_key(put.key) ||
                                                     kubernetes::is_terminating(put.value)));
}

absl::Status Account::check(std::string_view prefix, const Charge& charge,
                            base::MonotonicTime now) {
  using base::format_bytes;
  const auto reject = [&](int64_t Counters::*counter, const auto&... reason) {
    increment(counter);
    last_rejection_ = now;
    return absl::ResourceExhaustedError(
        absl::StrCat("keelson: quota exceeded for prefix ", display_name(prefix), ": ", reason...));
  };
  const int64_t keys = keys_ + pending_.keys, bytes = bytes_ + pending_.bytes;
  // `restore --prune` looks for " are in use, and the request adds " in both messages.
  if (charge.needs_keys && max_keys_ && keys + charge.keys > *max_keys_) {
    return reject(&Counters::rejected_keys, keys, " of ", *max_keys_,
                  " keys are in use, and the request adds ", charge.keys);
  }
  if (charge.needs_bytes && max_bytes_ && bytes + charge.bytes > *max_bytes_) {
    return reject(&Counters::rejected_bytes, format_bytes(bytes), " of ", format_bytes(*max_bytes_),
                  " are in use, and the request adds ", format_bytes(charge.bytes));
  }
  // Any token admits a write of any size, so that small ones cannot starve it.
  // Clients that retry look for " writes per second" in both messages.
  if (charge.cost.bytes > 0 && byte_tokens_.spendable(now) <= 0) {
    return reject(&Counters::rejected_byte_rate, "more than ",
                  format_bytes(static_cast<int64_t>(*byte_tokens_.rate().per_second)),
                  " of writes per second");
  }
  const auto puts = static_cast<double>(charge.cost.puts);
  if (puts == 0 || puts <= put_tokens_.spendable(now)) return absl::OkStatus();
  const Rate& rate = put_tokens_.rate();
  if (puts > rate.burst) {
    return reject(&Counters::rejected_put_rate, "the request has ", charge.cost.puts,
                  " puts, but the burst is ", rate.burst);
  }
  return reject(&Counters::rejected_put_rate, "more than ", *rate.per_second, " writes per second");
}

void Account::reserve(const Charge& charge) {
  pending_.bytes += charge.bytes;
  pending_.keys += charge.keys;
  pending_.puts += charge.puts;
  pending_.cost.add(charge.cost);
  prepay(charge.cost);
}

// A put whose comparison failed gets no refund, since it has gone through the log too.
void Account::release(const Charge& charge) {
  KEELSON_CHECK(charge.puts <= pending_.puts, "only a reserved charge is released");
  pending_.bytes -= charge.bytes;
  pending_.keys -= charge.keys;
  pending_.puts -= charge.puts;
  pending_.cost.add(charge.cost, -1);
  put_tokens_.limit_prepaid(pending_.cost.puts + unreserved_.puts);
  byte_tokens_.limit_prepaid(pending_.cost.bytes + unreserved_.bytes);
}

void Account::inherit(Account& old) {
  counters_ = old.counters_;
  const bool same_put_rate = put_tokens_.inherit(old.put_tokens_);
  const bool same_byte_rate = byte_tokens_.inherit(old.byte_tokens_);
  if (same_put_rate && same_byte_rate && max_bytes_ == old.max_bytes_ && max_keys_ == old.max_keys_)
    last_rejection_ = old.last_rejection_;
  grown_from_ = std::exchange(old.grown_from_, {});
  bootstrap_bytes_ = old.bootstrap_bytes_;
}

bool Account::rejecting(base::MonotonicTime now) const {
  return last_rejection_ && now - *last_rejection_ < std::chrono::minutes(1);
}

bool Account::idle(base::MonotonicTime now) {
  return keys_ == 0 && pending_.puts == 0 && put_tokens_.full(now) && byte_tokens_.full(now) &&
         !rejecting(now);
}

model::QuotaUsage Account::usage(base::MonotonicTime now) const {
  model::QuotaUsage out{.prefix = {},
                        .limits = {max_bytes_, max_keys_, put_tokens_.rate().per_second,
                                   byte_tokens_.rate().per_second},
                        .bytes = bytes_,
                        .keys = keys_,
                        .rejecting = rejecting(now)};
  counters_.report(out);
  return out;
}

}  // namespace keelson::quota
