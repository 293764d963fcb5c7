#include "shim/quota/quota_metrics.h"

#include <array>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "api/base/mutex.h"

namespace keelson::quota {
namespace {

// Shares one walk over the accounts between the families of a scrape, and between frequent scrapes
// if the walk takes long.
class StatusCache {
 public:
  StatusCache(std::function<model::QuotaStatus()> read, const base::Clock& clock)
      : read_(std::move(read)), clock_(clock) {}

  model::QuotaStatus get() {
    constexpr int kLifetimeInWalks = 100;
    const base::Lock lock(mutex_);
    const base::MonotonicTime now = clock_.now();
    if (status_.prefixes <= kMaxPrefixesWithMetrics || now >= expires_) {
      status_ = read_();
      expires_ = now + (clock_.now() - now) * kLifetimeInWalks;
    }
    return status_;
  }

 private:
  const std::function<model::QuotaStatus()> read_;
  const base::Clock& clock_;
  base::Mutex mutex_;
  model::QuotaStatus status_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime expires_ ABSL_GUARDED_BY(mutex_);
};

// The values of the label "limit". The last stands for no label.
constexpr std::array<const char*, 5> kLimitNames = {"bytes", "keys", "writes-per-second",
                                                    "bytes-per-second", nullptr};
using ByLimit = std::array<std::optional<double>, kLimitNames.size()>;

}  // namespace

void add_quota_metrics(std::function<model::QuotaStatus()> status, const base::Runtime& runtime) {
  using Usage = const model::QuotaUsage&;
  const auto cache = std::make_shared<StatusCache>(std::move(status), runtime.clock);
  const auto family = [&](const char* name, const char* help, ByLimit (*read)(Usage)) {
    runtime.metrics.computed_family(name, help, [cache, read] {
      std::vector<base::Sample> out;
      for (Usage usage : cache->get().usage) {
        for (size_t i = 0; const std::optional<double>& value : read(usage)) {
          base::Labels labels = {{"prefix", usage.prefix}};
          if (const char* limit = kLimitNames[i++]) labels.emplace(labels.begin(), "limit", limit);
          if (value) out.push_back({std::move(labels), *value});
        }
      }
      return out;
    });
  };
  family("keelson_quota_limit", "The limits of each prefix with a quota.", [](Usage usage) {
    return ByLimit{usage.limits.bytes, usage.limits.keys, usage.limits.writes_per_second,
                   usage.limits.bytes_per_second};
  });
  family("keelson_quota_used", "Live bytes and keys of each prefix with a quota.", [](Usage usage) {
    return ByLimit{usage.bytes, usage.keys};
  });
  family("keelson_quota_writes_total", "Puts that the cluster has applied below the prefix.",
         [](Usage usage) {
           return ByLimit{{{}, {}, {}, {}, usage.writes}};
         });
  family("keelson_quota_written_bytes_total", "Bytes that the cluster has put below the prefix.",
         [](Usage usage) {
           return ByLimit{{{}, {}, {}, {}, usage.written_bytes}};
         });
  family("keelson_quota_rejected_total", "Requests that this member rejected for a prefix quota.",
         [](Usage usage) {
           return ByLimit{usage.rejected_bytes, usage.rejected_keys,
                          usage.rejected_rate - usage.rejected_byte_rate, usage.rejected_byte_rate};
         });
  runtime.metrics.computed("keelson_quota_config_rejected",
                           "1 while the quota file is invalid and earlier limits apply.", false,
                           [cache] { return cache->get().error.empty() ? 0.0 : 1.0; });
}

}  // namespace keelson::quota
