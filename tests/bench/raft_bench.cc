// What Raft's rules cost a lone member for each entry, without disk and store: proposed, given out
// to be saved, saved, given out to be applied, applied, and given up. Prints nanoseconds of CPU.
#include <time.h>

#include <cstdio>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "raft/core/raft.h"
#include "tests/support/seeded_random.h"

namespace keelson::core {
namespace {

double cpu_nanoseconds() {
  timespec t{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
  return static_cast<double>(t.tv_sec) * 1e9 + static_cast<double>(t.tv_nsec);
}

RestoredState lone_member() {
  RestoredState out;
  out.members = Members({{1}, {}, {}, {}});
  return out;
}

void lone(size_t batch) {
  tests::SeededRandom random(1);
  Config config;
  config.self = MemberId(1);
  Raft raft(config, lone_member(), random);
  raft.campaign();
  while (raft.role() != Role::kLeader) raft.report_saved(raft.output().mark);

  const auto value = std::make_shared<const std::string>(1024, 'v');
  constexpr size_t kEntries = 2'000'000;
  size_t bytes = 0;
  const double start = cpu_nanoseconds();
  for (size_t done = 0; done < kEntries; done += batch) {
    std::vector<Entry> entries(batch);
    for (Entry& entry : entries) {
      entry.data = *value;
      entry.owner = value;
    }
    raft.propose(std::move(entries));
    raft.report_saved(raft.output().mark);
    const Output out = raft.output();
    for (Index i = out.committed_from; i <= out.committed_to; i = i.next()) {
      bytes += raft.log().at(i).data.size();
    }
    raft.report_applied(out.committed_to);
    raft.compact_log(out.committed_to);
  }
  const double spent = cpu_nanoseconds() - start;
  std::printf("lone member, %3zu entries at once: %5.0f ns per entry, %zu MiB applied\n", batch,
              spent / kEntries, bytes >> 20);
}

}  // namespace
}  // namespace keelson::core

int main() {
  for (size_t batch : {1, 10, 100, 1000}) keelson::core::lone(batch);
  return 0;
}
