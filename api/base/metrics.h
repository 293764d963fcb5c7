// Counters, gauges and histograms with etcd's names, shown by /metrics. One Registry per server,
// made by main and passed down; no globals. Moving a metric is lock-free.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/base/mutex.h"
#include "api/base/vital.h"

namespace keelson::base {

using Labels = std::vector<std::pair<std::string, std::string>>;

// A number that only grows (Counter) or moves (Gauge). Relaxed atomics.
class Counter {
 public:
  void add(uint64_t n = 1) { value_.fetch_add(n, std::memory_order_relaxed); }
  uint64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> value_{0};
};

class Gauge {
 public:
  void set(int64_t v) { value_.store(v, std::memory_order_relaxed); }
  void add(int64_t n) { value_.fetch_add(n, std::memory_order_relaxed); }
  int64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<int64_t> value_{0};
};

// A number of the calling thread, counted from 0 in the order in which threads first ask.
size_t thread_number();

// Cumulative buckets are computed when shown. Observations are doubles in the metric's unit. Each
// of the first threads has a shard of its own, moved without a locked instruction: an observation
// costs some nanoseconds however many threads make them. The threads after those share one.
class Histogram {
 public:
  static constexpr size_t kMaxBounds = 24;

  // REQUIRES: at most kMaxBounds bounds, ascending.
  explicit Histogram(std::vector<double> bounds);
  ~Histogram();
  Histogram(const Histogram&) = delete;
  Histogram& operator=(const Histogram&) = delete;

  // `times` observations of `value`.
  void observe(double value, uint64_t times = 1);
  const std::vector<double>& bounds() const { return bounds_; }
  uint64_t bucket(size_t i) const;
  double sum() const;
  // `count` bounds: start, start*factor, ...
  static std::vector<double> exponential(double start, double factor, int count);

 private:
  static constexpr size_t kShards = 16;
  struct alignas(64) Shard {
    std::atomic<double> sum{0};
    std::array<std::atomic<uint64_t>, kMaxBounds + 1> buckets{};  // the last in use is +Inf
  };
  Shard& shard(size_t i);

  std::vector<double> bounds_;
  std::array<std::atomic<Shard*>, kShards> shards_{};  // made when first used
};

// A histogram's cumulative counts by upper bound. The last bound is infinity.
using Buckets = std::map<double, uint64_t>;

// One value of a computed family.
struct Sample {
  Labels labels;
  double value = 0;
};

// Thread-safe. What reads a value must not call the registry.
class Registry {
 public:
  // A family is made at its first mention; name, type and help must agree at each further one.
  // The returned references live as long as the Registry.
  Counter& counter(std::string_view name, std::string_view help, Labels labels = {},
                   Vital vital = {});
  Gauge& gauge(std::string_view name, std::string_view help, Labels labels = {}, Vital vital = {});
  Histogram& histogram(std::string_view name, std::string_view help, std::vector<double> bounds,
                       Labels labels = {}, Vital vital = {});
  // A value read when shown; `as_counter` picks the type line. `read` must be thread-safe.
  void computed(std::string_view name, std::string_view help, bool as_counter,
                std::function<double()> read, Vital vital = {});
  // Series that come and go: counters if `name` ends in _total, else gauges. `read` is as above.
  void computed_family(std::string_view name, std::string_view help,
                       std::function<std::vector<Sample>()> read);

  // The Prometheus text format 0.0.4, families sorted by name; one without series is left out.
  std::string text() const;

  // The sum of the counters and gauges of this vital; 0 if this server has none.
  int64_t value(Vital vital) const;
  // The sum of its histograms, which must have the same bounds; empty if there are none.
  Buckets buckets(Vital vital) const;

 private:
  enum class Type { kCounter, kGauge, kHistogram };
  struct Series {
    Counter* counter = nullptr;
    Gauge* gauge = nullptr;
    Histogram* histogram = nullptr;
    std::function<double()> read;
    Vital vital;

    double number() const;  // REQUIRES: it is no histogram
  };
  struct Family {
    std::string help;
    Type type;
    std::map<Labels, Series> series;
    std::function<std::vector<Sample>()> read_all;  // instead of series
  };
  Family& family(std::string_view name, std::string_view help, Type type)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Series& add(std::string_view name, std::string_view help, Type type, Labels labels, Vital vital)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::vector<const Series*> series_of(Vital vital) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  static void show(const std::string& name, const Family& family, std::string& out);
  static void show(const std::string& name, const Labels& labels, const Series& series,
                   std::string& out);

  mutable Mutex mutex_;
  std::map<std::string, Family, std::less<>> families_ ABSL_GUARDED_BY(mutex_);
  std::deque<Counter> counters_ ABSL_GUARDED_BY(mutex_);
  std::deque<Gauge> gauges_ ABSL_GUARDED_BY(mutex_);
  std::deque<Histogram> histograms_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::base
