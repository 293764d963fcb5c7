#include "shim/os/logger.h"

#include <errno.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <map>

#include "api/base/digest.h"
#include "api/base/mutex.h"
#include "shim/os/log_record.h"

namespace keelson::os {

namespace {

// Counts records per level and message in windows of a second. Messages share a slot when their
// hashes do, which etcd's logger accepts too. Lock-free; two threads at a window's border may both
// pass.
class Sampler {
 public:
  bool admits(base::LogLevel level, std::string_view message, base::MonotonicTime now) {
    uint64_t hash = base::fnv1a64(message) + static_cast<uint64_t>(level) * 0x9e3779b97f4a7c15ull;
    Slot& slot = slots_[hash % slots_.size()];
    int64_t at = now.since_start.count();
    int64_t end = slot.window_end.load(std::memory_order_relaxed);
    if (at >= end &&
        slot.window_end.compare_exchange_strong(end, at + kWindow, std::memory_order_relaxed)) {
      slot.count.store(0, std::memory_order_relaxed);
    }
    uint32_t n = slot.count.fetch_add(1, std::memory_order_relaxed) + 1;
    return n <= kFirst || (n - kFirst) % kEach == 0;
  }

 private:
  static constexpr int64_t kWindow = 1'000'000'000;
  static constexpr uint32_t kFirst = 100, kEach = 100;
  struct Slot {
    std::atomic<int64_t> window_end{INT64_MIN};
    std::atomic<uint32_t> count{0};
  };
  std::array<Slot, 4096> slots_;
};

// Counts each warning and error per minute. Clients can cause many of them at will, and at the
// sampler's rate they would still fill a disk, or push all else out of a rotated log.
class RepeatCounter {
 public:
  static constexpr int64_t kMaxPerMinute = 100;

  // Including this one.
  int64_t count(std::string_view message, base::MonotonicTime now) {
    const base::Lock lock(mutex_);
    if (now >= window_end_) {
      counts_.clear();
      window_end_ = now + std::chrono::minutes(1);
    }
    return ++counts_[base::fnv1a64(message)];
  }

 private:
  base::Mutex mutex_;
  std::map<uint64_t, int64_t> counts_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime window_end_ ABSL_GUARDED_BY(mutex_);
};

class SystemLogger : public base::Logger {
 public:
  SystemLogger(base::LogLevel level, bool console, std::vector<std::unique_ptr<LogSink>> sinks,
               const base::Clock& clock)
      : level_(level), console_(console), sinks_(std::move(sinks)), clock_(clock) {}

  bool enabled(base::LogLevel level) const override { return level >= level_; }

  void write(base::LogLevel level, std::string_view caller, std::string_view message,
             std::initializer_list<base::LogField> fields) override {
    if (!enabled(level)) return;
    if (level == base::LogLevel::kWarn || level == base::LogLevel::kError) {
      const int64_t count = repeats_.count(message, clock_.now());
      if (count == RepeatCounter::kMaxPerMinute + 1) {
        emit({level,
              clock_.wall(),
              caller,
              "omitting a repeated message for up to a minute",
              {{"message", message}}});
      }
      if (count > RepeatCounter::kMaxPerMinute) return;
    } else if (!sampler_.admits(level, message, clock_.now())) {
      return;
    }
    emit({level, clock_.wall(), caller, message, fields});
  }

 private:
  void emit(const LogRecord& record) {
    const std::string line = console_ ? console_line(record) : json_line(record);
    for (const auto& sink : sinks_) sink->write(record.level, line);
  }

  const base::LogLevel level_;
  const bool console_;
  const std::vector<std::unique_ptr<LogSink>> sinks_;
  const base::Clock& clock_;
  Sampler sampler_;
  RepeatCounter repeats_;
};

}  // namespace

std::unique_ptr<base::Logger> make_logger(base::LogLevel level, bool console,
                                          std::vector<std::unique_ptr<LogSink>> sinks,
                                          const base::Clock& clock) {
  return std::make_unique<SystemLogger>(level, console, std::move(sinks), clock);
}

std::string make_logger(const LogOptions& options, const base::Clock& clock,
                        std::unique_ptr<base::Logger>& out) {
  std::vector<std::unique_ptr<LogSink>> sinks;
  for (const std::string& output : options.outputs) {
    std::unique_ptr<LogSink> sink;
    std::string error;
    if (output == "default" || output == "stderr") {
      sink = make_stream_sink(STDERR_FILENO);
    } else if (output == "stdout") {
      sink = make_stream_sink(STDOUT_FILENO);
    } else if (output == "systemd/journal") {
      // The name under which the program was started, as in etcd.
      error = make_journal_sink(kJournalSocket, sink, program_invocation_short_name);
      if (!error.empty()) return error;
    } else {
      error = make_file_sink(output, options.rotation, clock, sink);
      if (!error.empty()) return "open sink \"" + output + "\": " + error;
    }
    sinks.push_back(std::move(sink));
  }
  out = make_logger(options.level, options.console, std::move(sinks), clock);
  return "";
}

}  // namespace keelson::os
