#include "api/base/metrics.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include "absl/strings/str_replace.h"
#include "api/base/check.h"

namespace keelson::base {

namespace {

// The number as Go's strconv.FormatFloat(v, 'g', -1, 64) writes it, which is what Prometheus'
// reference client shows: the shortest digits, an exponent from 1e+06 upwards and below 1e-04.
void append_number(std::string& out, double v) {
  if (std::isnan(v)) {
    out.append("NaN");
    return;
  }
  if (std::isinf(v)) {
    out.append(v > 0 ? "+Inf" : "-Inf");
    return;
  }
  double magnitude = std::fabs(v);
  bool exponent = magnitude != 0 && (magnitude < 1e-4 || magnitude >= 1e6);
  auto format = exponent ? std::chars_format::scientific : std::chars_format::fixed;
  char buffer[32];
  char* end = std::to_chars(buffer, buffer + sizeof buffer, v, format).ptr;
  out.append(buffer, end);
}

// {a="x",b="y"}, with `le` as the last label of a histogram's bucket; nothing without labels.
void append_labels(std::string& out, const Labels& labels, std::string_view le = {}) {
  if (labels.empty() && le.empty()) return;
  out.push_back('{');
  bool first = true;
  auto one = [&](std::string_view name, std::string_view value) {
    if (!first) out.push_back(',');
    first = false;
    out.append(name).append("=\"");
    out += absl::StrReplaceAll(std::string(value), {{"\\", "\\\\"}, {"\n", "\\n"}, {"\"", "\\\""}});
    out.push_back('"');
  };
  for (const auto& [name, value] : labels) one(name, value);
  if (!le.empty()) one("le", le);
  out.push_back('}');
}

void append_sample(std::string& out, std::string_view name, std::string_view suffix,
                   const Labels& labels, double value) {
  out.append(name).append(suffix);
  append_labels(out, labels);
  out.push_back(' ');
  append_number(out, value);
  out.push_back('\n');
}

double upper_bound_of(const Histogram& histogram, size_t bucket) {
  const std::vector<double>& bounds = histogram.bounds();
  return bucket < bounds.size() ? bounds[bucket] : std::numeric_limits<double>::infinity();
}

void append_histogram(std::string& out, std::string_view name, const Labels& labels,
                      const Histogram& histogram) {
  uint64_t count = 0;
  std::string le;
  for (size_t i = 0; i <= histogram.bounds().size(); ++i) {
    count += histogram.bucket(i);
    le.clear();
    append_number(le, upper_bound_of(histogram, i));
    out.append(name).append("_bucket");
    append_labels(out, labels, le);
    out.push_back(' ');
    append_number(out, static_cast<double>(count));
    out.push_back('\n');
  }
  append_sample(out, name, "_sum", labels, histogram.sum());
  append_sample(out, name, "_count", labels, static_cast<double>(count));
}

}  // namespace

size_t thread_number() {
  static std::atomic<size_t> threads{0};
  thread_local const size_t mine = threads.fetch_add(1, std::memory_order_relaxed);
  return mine;
}

Histogram::Histogram(std::vector<double> bounds) : bounds_(std::move(bounds)) {
  KEELSON_CHECK(std::is_sorted(bounds_.begin(), bounds_.end()), "bounds ascend");
  KEELSON_CHECK(bounds_.size() <= kMaxBounds, "a histogram has few bounds");
}

Histogram::~Histogram() {
  for (std::atomic<Shard*>& slot : shards_) delete slot.load();
}

Histogram::Shard& Histogram::shard(size_t i) {
  Shard* shard = shards_[i].load(std::memory_order_acquire);
  if (shard != nullptr) [[likely]]
    return *shard;
  auto made = std::make_unique<Shard>();
  if (shards_[i].compare_exchange_strong(shard, made.get(), std::memory_order_acq_rel)) {
    return *made.release();
  }
  return *shard;  // another thread was first
}

void Histogram::observe(double value, uint64_t times) {
  // A bucket holds what is at or below its bound.
  size_t i = std::lower_bound(bounds_.begin(), bounds_.end(), value) - bounds_.begin();
  const double sum = value * static_cast<double>(times);
  const size_t mine = thread_number();
  if (mine < kShards - 1) [[likely]] {
    // Nobody else writes here, so nothing comes between the load and the store.
    Shard& own = shard(mine);
    std::atomic<uint64_t>& bucket = own.buckets[i];
    bucket.store(bucket.load(std::memory_order_relaxed) + times, std::memory_order_relaxed);
    own.sum.store(own.sum.load(std::memory_order_relaxed) + sum, std::memory_order_relaxed);
  } else {
    Shard& shared = shard(kShards - 1);
    shared.buckets[i].fetch_add(times, std::memory_order_relaxed);
    shared.sum.fetch_add(sum, std::memory_order_relaxed);
  }
}

uint64_t Histogram::bucket(size_t i) const {
  uint64_t total = 0;
  for (const std::atomic<Shard*>& slot : shards_) {
    const Shard* shard = slot.load(std::memory_order_acquire);
    if (shard != nullptr) total += shard->buckets[i].load(std::memory_order_relaxed);
  }
  return total;
}

double Histogram::sum() const {
  double total = 0;
  for (const std::atomic<Shard*>& slot : shards_) {
    const Shard* shard = slot.load(std::memory_order_acquire);
    if (shard != nullptr) total += shard->sum.load(std::memory_order_relaxed);
  }
  return total;
}

std::vector<double> Histogram::exponential(double start, double factor, int count) {
  std::vector<double> bounds;
  for (; count > 0; --count, start *= factor) bounds.push_back(start);
  return bounds;
}

Registry::Family& Registry::family(std::string_view name, std::string_view help, Type type) {
  auto found = families_.find(name);
  if (found == families_.end())
    found = families_.emplace(name, Family{std::string(help), type, {}, {}}).first;
  Family& family = found->second;
  KEELSON_CHECK(family.type == type && family.help == help, "one type and help per family");
  return family;
}

Registry::Series& Registry::add(std::string_view name, std::string_view help, Type type,
                                Labels labels, Vital vital) {
  Family& in = family(name, help, type);
  KEELSON_CHECK(!in.read_all, "one way to read a family");
  std::sort(labels.begin(), labels.end());
  Series& series = in.series[std::move(labels)];
  if (vital.kind != Vital::kNone) series.vital = vital;
  return series;
}

Counter& Registry::counter(std::string_view name, std::string_view help, Labels labels,
                           Vital vital) {
  const Lock lock(mutex_);
  Series& series = add(name, help, Type::kCounter, std::move(labels), vital);
  KEELSON_CHECK(!series.read, "one way to read a series");
  if (!series.counter) series.counter = &counters_.emplace_back();
  return *series.counter;
}

Gauge& Registry::gauge(std::string_view name, std::string_view help, Labels labels, Vital vital) {
  const Lock lock(mutex_);
  Series& series = add(name, help, Type::kGauge, std::move(labels), vital);
  KEELSON_CHECK(!series.read, "one way to read a series");
  if (!series.gauge) series.gauge = &gauges_.emplace_back();
  return *series.gauge;
}

Histogram& Registry::histogram(std::string_view name, std::string_view help,
                               std::vector<double> bounds, Labels labels, Vital vital) {
  const Lock lock(mutex_);
  Series& series = add(name, help, Type::kHistogram, std::move(labels), vital);
  if (!series.histogram) series.histogram = &histograms_.emplace_back(std::move(bounds));
  return *series.histogram;
}

void Registry::computed(std::string_view name, std::string_view help, bool as_counter,
                        std::function<double()> read, Vital vital) {
  const Lock lock(mutex_);
  Series& series = add(name, help, as_counter ? Type::kCounter : Type::kGauge, {}, vital);
  KEELSON_CHECK(!series.read && !series.counter && !series.gauge, "one way to read a series");
  series.read = std::move(read);
}

void Registry::computed_family(std::string_view name, std::string_view help,
                               std::function<std::vector<Sample>()> read) {
  const Lock lock(mutex_);
  Family& in = family(name, help, name.ends_with("_total") ? Type::kCounter : Type::kGauge);
  KEELSON_CHECK(in.series.empty() && !in.read_all, "one way to read a family");
  in.read_all = std::move(read);
}

double Registry::Series::number() const {
  KEELSON_CHECK(histogram == nullptr, "a histogram is not one number");
  if (read) return read();
  return counter ? static_cast<double>(counter->value()) : static_cast<double>(gauge->value());
}

void Registry::show(const std::string& name, const Labels& labels, const Series& series,
                    std::string& out) {
  if (series.histogram) {
    append_histogram(out, name, labels, *series.histogram);
    return;
  }
  append_sample(out, name, "", labels, series.number());
}

void Registry::show(const std::string& name, const Family& family, std::string& out) {
  std::vector<Sample> samples;
  if (family.read_all) samples = family.read_all();
  if (samples.empty() && family.series.empty()) return;
  static constexpr std::string_view kTypes[] = {"counter", "gauge", "histogram"};
  out.append("# HELP ").append(name).push_back(' ');
  out += absl::StrReplaceAll(family.help, {{"\\", "\\\\"}, {"\n", "\\n"}});
  out.append("\n# TYPE ").append(name).push_back(' ');
  out.append(kTypes[static_cast<int>(family.type)]).push_back('\n');
  for (const auto& [labels, series] : family.series) show(name, labels, series, out);
  for (const Sample& sample : samples) {
    append_sample(out, name, "", sample.labels, sample.value);
  }
}

std::string Registry::text() const {
  const Lock lock(mutex_);
  std::string out;
  for (const auto& [name, family] : families_) show(name, family, out);
  return out;
}

std::vector<const Registry::Series*> Registry::series_of(Vital vital) const {
  std::vector<const Series*> out;
  for (const auto& [name, family] : families_) {
    for (const auto& [labels, series] : family.series) {
      if (series.vital == vital) out.push_back(&series);
    }
  }
  return out;
}

int64_t Registry::value(Vital vital) const {
  const Lock lock(mutex_);
  int64_t sum = 0;
  for (const Series* series : series_of(vital)) sum += std::llround(series->number());
  return sum;
}

Buckets Registry::buckets(Vital vital) const {
  const Lock lock(mutex_);
  Buckets out;
  for (const Series* series : series_of(vital)) {
    KEELSON_CHECK(series->histogram, "the vital is a histogram");
    const Histogram& histogram = *series->histogram;
    uint64_t count = 0;
    for (size_t i = 0; i <= histogram.bounds().size(); ++i) {
      count += histogram.bucket(i);
      out[upper_bound_of(histogram, i)] += count;
    }
  }
  return out;
}

}  // namespace keelson::base
