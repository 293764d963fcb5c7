// What a compaction of 600,000 revisions keeps the apply thread from, piece by piece: its command,
// each slice of removal, each command in between and after. CPU time of the thread, so that other
// load on the machine does not count; `./dev bench` measures the same on the clock, from outside.
#include <gtest/gtest.h>
#include <time.h>

#include <algorithm>
#include <string>
#include <thread>
#include <vector>

#include "shim/os/allocator.h"
#include "tests/backends/state/engine/engine_support.h"

namespace keelson::engine {
namespace {

constexpr int kRevisions = 600'000;
constexpr size_t kSliceEntries = 128;  // the store's
constexpr double kLongUs = 1000;

double cpu_us() {
  timespec t;
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
  return static_cast<double>(t.tv_sec) * 1e6 + static_cast<double>(t.tv_nsec) / 1e3;
}

// The least time that each step took in any run. All runs make the same steps, so a step with too
// much work is long every time, whereas the kernel and the host delay different ones.
struct Pauses {
  std::vector<double> least_us;
  size_t next = 0;  // the step of the current run

  template <class Work>
  auto time(Work work) {
    const double start = cpu_us();
    auto result = work();
    const double took = cpu_us() - start;
    if (next == least_us.size()) least_us.push_back(took);
    least_us[next] = std::min(least_us[next], took);
    ++next;
    return result;
  }
  double longest_us() const { return std::ranges::max(least_us); }
};

struct Shape {
  const char* name;
  int keys, deleted;  // of the keys, how many have a tombstone as their last version
  size_t value_bytes;
};

class CompactionPause : public testing::TestWithParam<Shape> {};

void compact_it_all(const Shape& shape, Pauses& pauses) {
  Driver d;
  std::string value(shape.value_bytes, 'v');
  // Scattered over the index; 7919 shares no factor with the numbers of keys.
  auto key = [&](int i) {
    return "/registry/" + std::to_string(1'000'000 + i * int64_t{7919} % shape.keys);
  };
  for (int i = 0; i < kRevisions - shape.deleted; ++i) d.put(key(i), value);
  for (int i = 0; i < shape.deleted; ++i) d.erase(key(i));
  const Revision revision = d.engine.revision();

  pauses.next = 0;
  pauses.time([&] { return d.compact(revision); });
  d.engine.compute_compaction_hash();
  size_t slices = 0;
  for (bool more = true; more;) {
    more = pauses.time([&] { return d.engine.work_slice(kSliceEntries); });
    // Applies go on in between.
    if (++slices % 8 == 0) pauses.time([&] { return d.put("other", value); });
  }
  // What the last slices left is freed by the commands after them.
  for (int i = 0; i < 1000; ++i) pauses.time([&] { return d.put("other", value); });
  EXPECT_TRUE(d.engine.compaction_finished(revision));
  EXPECT_GT(slices, kRevisions / kSliceEntries);
  EXPECT_EQ(d.engine.live_keys(), shape.keys - shape.deleted + 1);
  EXPECT_EQ(d.engine.check(), "");
}

// With the server's allocator settings: no slice may pay for what earlier slices have freed.
TEST_P(CompactionPause, StaysBelowAMillisecond) {
  os::tune_allocator();
  constexpr int kMaxRuns = 8;
  Pauses pauses;
  for (int run = 0; run < kMaxRuns; ++run) {
    std::thread([&] { compact_it_all(GetParam(), pauses); }).join();
    if (pauses.longest_us() <= kLongUs) break;
  }
  EXPECT_LE(pauses.longest_us(), kLongUs) << GetParam().name;
}

INSTANTIATE_TEST_SUITE_P(Of600000Revisions, CompactionPause,
                         testing::Values(Shape{"100 versions a key", 6000, 3000, 100},
                                         Shape{"3 versions of 400 B", 200'000, 0, 400},
                                         Shape{"put and deleted", 400'000, 200'000, 100},
                                         Shape{"all deleted", 300'000, 300'000, 400},
                                         Shape{"one version a key", 600'000, 0, 100},
                                         Shape{"one key", 1, 0, 100}));

}  // namespace
}  // namespace keelson::engine
