// Whole clusters from seeds (first_seed.h). KEELSON_SEED=N replays one with its trace,
// KEELSON_SEEDS=N asks for so many.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <string>

#include "tests/sim/disasters.h"
#include "tests/sim/first_seed.h"
#include "tests/sim/life.h"
#include "tests/support/sanitizer.h"

namespace keelson::sim {
namespace {

std::string replay(uint64_t seed) {
  return "replay: KEELSON_SEED=" + std::to_string(seed) +
         " build/release/tests/sim/sim_test --gtest_filter=Simulation.NoPromiseIsBroken\n";
}

// A check of the product that fails ends the process: then this has to be said first.
std::string last_words;
void say_last_words(int signal) {
  (void)!write(STDOUT_FILENO, last_words.data(), last_words.size());
  std::signal(signal, SIG_DFL);
  raise(signal);
}

uint64_t wanted_seeds(uint64_t usual) {
  const char* seeds = std::getenv("KEELSON_SEEDS");
  return seeds != nullptr ? std::stoull(seeds) : tests::scaled_rounds(usual);
}

// What some seeds came to.
struct Sum {
  uint64_t seeds = 0, failed = 0, operations = 0, answers = 0, events = 0, faults = 0,
           snapshots = 0;
  void add(const Sum& other) {
    seeds += other.seeds;
    failed += other.failed;
    operations += other.operations;
    answers += other.answers;
    events += other.events;
    faults += other.faults;
    snapshots += other.snapshots;
  }
};

// Every run has its 60 s, and these at least.
Sum suffer(uint64_t seed, bool aloud) {
  last_words = replay(seed);
  Story story = story_of(seed);
  story.aloud = aloud;
  const Outcome outcome = live(seed, story);
  const bool well = outcome.fault.empty() && outcome.operations >= 1000 && outcome.faults >= 5;
  if (!well) {
    std::cout << (outcome.fault.empty() ? "too little has happened" : outcome.fault) << '\n'
              << last_words << std::flush;
  }
  return {1,
          well ? 0u : 1u,
          outcome.operations,
          outcome.answers,
          outcome.events,
          outcome.faults,
          outcome.snapshots};
}

// In a process of its own, which writes its sum to `out`.
void suffer_apart(uint64_t first, uint64_t count, int out) {
  std::cout << std::flush;
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child != 0) return;
  std::signal(SIGABRT, say_last_words);
  std::signal(SIGSEGV, say_last_words);
  Sum sum;
  for (uint64_t seed = first; seed < first + count; ++seed) sum.add(suffer(seed, false));
  _exit(write(out, &sum, sizeof sum) == sizeof sum ? 0 : 1);
}

// On all cores.
Sum suffer_all(uint64_t first, uint64_t count) {
  const uint64_t share = std::max<uint64_t>(10, count / 500);  // so many sums fit into a pipe
  const long cores = std::max(1L, sysconf(_SC_NPROCESSORS_ONLN));
  int ends[2];
  EXPECT_EQ(pipe(ends), 0);
  long running = 0;
  const auto reap = [&running] {
    int status = 0;
    EXPECT_GE(wait(&status), 0);
    EXPECT_EQ(status, 0) << "a process has ended before its time";
    --running;
  };
  for (uint64_t done = 0; done < count; done += share) {
    if (running == cores) reap();
    suffer_apart(first + done, std::min(share, count - done), ends[1]);
    ++running;
  }
  while (running > 0) reap();
  close(ends[1]);
  Sum all, one;
  while (::read(ends[0], &one, sizeof one) == sizeof one) all.add(one);
  close(ends[0]);
  return all;
}

TEST(Simulation, NoPromiseIsBroken) {
  const bool replays =
      std::getenv("KEELSON_SEED") != nullptr && std::getenv("KEELSON_SEEDS") == nullptr;
  const uint64_t first = first_seed(), count = replays ? 1 : wanted_seeds(200);
  const Sum sum = replays ? suffer(first, true) : suffer_all(first, count);
  EXPECT_EQ(sum.seeds, count);
  EXPECT_EQ(sum.failed, 0u);
  std::cout << sum.seeds << " seeds: " << sum.operations << " operations, " << sum.answers
            << " answers, " << sum.events << " events, " << sum.faults << " faults, "
            << sum.snapshots << " snapshots\n";
}

TEST(Simulation, WipedAndStaleMembersAreRefused) {
  for (const auto story : {wiped_member_story, stale_directory_story}) {
    const Outcome outcome = live(first_seed(), story());
    EXPECT_EQ(outcome.fault, "");
    EXPECT_GT(outcome.lost, 0u);
  }
}

TEST(Simulation, ASeedTellsTheSameTwice) {
  const uint64_t first = first_seed();
  const uint64_t count = std::clamp<uint64_t>(wanted_seeds(200) / 20, 1, 100);
  for (uint64_t seed = first; seed < first + count; ++seed) {
    EXPECT_EQ(live(seed, story_of(seed)).digest, live(seed, story_of(seed)).digest) << seed;
  }
}

}  // namespace
}  // namespace keelson::sim
