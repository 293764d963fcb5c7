// A store without a thread: whoever holds it moves it, as a simulation does.
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "backends/memory/memory_log.h"
#include "tests/backends/state/store/harness.h"
#include "tests/support/status.h"

namespace keelson::store {
namespace {

using model::Error;
using std::chrono::milliseconds;
using std::chrono::seconds;

// Everything that a client or a watcher is told, in order.
class Life {
 public:
  Life() {
    running_->set_event_sink(&sink_);
    EXPECT_OK(running_->start());
    step();
    EXPECT_TRUE(running_->wait_ready(base::Duration(0)));
  }
  ~Life() { running_->stop(); }

  // Does all that is due now.
  void step() { threads_.settle(); }
  void pass(base::Duration time) {
    clock_.advance(time);
    step();
  }
  void propose(const std::string& what, model::Command command) {
    running_->store().propose(std::move(command), [this, what](model::Reply reply) {
      told_.push_back(what + " " + std::string(model::text_of(reply.error)) + " " +
                      std::to_string(reply.revision));
    });
  }
  std::string hash() {
    std::string out = "no answer";
    running_->store().hash_kv(0, [&](model::HashReply reply) {
      out = std::string(model::text_of(reply.error)) + std::to_string(reply.hash);
    });
    while (step(), out == "no answer") clock_.advance(milliseconds(10));
    return out;
  }
  std::vector<std::string> told() {
    std::vector<std::string> out = told_;
    for (const auto& [revision, text] : sink_.changes()) {
      out.push_back(std::to_string(revision) + " " + text);
    }
    return out;
  }
  model::Store& store() { return running_->store(); }

 private:
  tests::ManualClock clock_;
  tests::ManualThreads threads_{clock_};
  tests::QuietLogger logger_;
  base::Registry metrics_;
  RecordingSink sink_;
  memory::MemoryLog log_{{.peer_urls = {"http://127.0.0.1:2380"}, .commit_inline = true}, threads_};
  std::unique_ptr<RunningStore> running_ =
      make_store(plain_options(), {log_, clock_, threads_, logger_, metrics_});
  std::vector<std::string> told_;
};

TEST(SteppedStore, ALeaseEndsWhenItsTimeHasPassedAndNotBefore) {
  Life life;
  life.propose("grant", command_of(model::LeaseGrantRequest{10, 5}));
  life.propose("put", put_command("k", "v", 5));
  life.step();
  life.pass(seconds(9));
  EXPECT_EQ(life.store().leases(), std::vector<LeaseId>{5});
  life.pass(seconds(2));
  EXPECT_TRUE(life.store().leases().empty());
  EXPECT_EQ(life.told().back(), "3 delete k= was v");
}

// Revisions, errors, events, hashes and the order of answers: a run is made again by its seed.
TEST(SteppedStore, TheSameSeedTellsTheSame) {
  const auto run = [](uint64_t seed) {
    std::mt19937_64 random(seed);
    Life life;
    std::vector<std::string> hashes;
    for (int i = 0; i < 2000; ++i) {
      const std::string key = "k" + std::to_string(random() % 50), at = std::to_string(i);
      const auto lease = static_cast<LeaseId>(1 + random() % 5);
      switch (random() % 10) {
        case 0:
          life.propose("grant" + at, command_of(model::LeaseGrantRequest{2, lease}));
          break;
        case 1:
          life.propose("attach" + at, put_command(key, at, lease));
          break;
        case 2:
          life.propose("compact" + at,
                       command_of(model::CompactionRequest{life.store().published_revision() - 5,
                                                           random() % 2 == 0}));
          break;
        case 3:
          life.pass(milliseconds(random() % 1000));
          break;
        case 4:
          hashes.push_back(life.hash());
          break;
        default:
          life.propose("put" + at, put_command(key, std::string(random() % 9000, 'v')));
      }
    }
    life.pass(seconds(10));
    std::vector<std::string> told = life.told();
    told.insert(told.end(), hashes.begin(), hashes.end());
    return told;
  };
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    const std::vector<std::string> first = run(seed);
    EXPECT_GT(first.size(), 2000u);
    EXPECT_EQ(first, run(seed));
  }
}

}  // namespace
}  // namespace keelson::store
