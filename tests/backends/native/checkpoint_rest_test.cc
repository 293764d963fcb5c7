// The checkpoint thread wakes seldom while the file is current, and a write ends that rest.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "api/base/worker.h"
#include "backends/native/database/checkpoint_schedule.h"
#include "backends/native/database/planner.h"
#include "tests/backends/native/native_harness.h"
#include "tests/support/eventually.h"
#include "tests/support/status.h"

namespace keelson::native {
namespace {

constexpr base::Duration kRest = std::chrono::seconds(1);

// Leaves the steps of the checkpoint thread to the test.
class SteppedThreads final : public base::Threads {
 public:
  std::unique_ptr<base::Thread> start(std::string name, std::function<void()> body) override {
    return system_.start(std::move(name), std::move(body));
  }
  std::unique_ptr<base::Thread> start_worker(base::Worker& worker) override {
    if (worker.name() != "checkpoint") return Threads::start_worker(worker);
    checkpointer = &worker;
    return std::make_unique<base::Thread>();
  }

  base::Worker* checkpointer = nullptr;

 private:
  os::SystemThreads system_;
};

class CheckpointRest : public testing::Test {
 protected:
  static NativeOptions options() {
    NativeOptions options = tests::Life::small();
    options.keep_database_current = true;
    return options;
  }
  base::Duration step() const { return threads_.checkpointer->run_step(); }
  bool comes_to_rest() {
    return tests::eventually([this] {
      clock_.advance(CheckpointSchedule::kMaxAge);
      return step() == kRest;
    });
  }

  tests::SimDisk disk_{1};
  os::OpenSslDigests digests_;
  SteppedThreads threads_;
  tests::ManualClock clock_;
  tests::QuietLogger logger_;
  base::Registry metrics_;
  tests::HistoryListener listener_;
  NativeLog log_{options(), {disk_, digests_, clock_, threads_, logger_, metrics_, nullptr}};
};

TEST_F(CheckpointRest, EndsWithAWriteAndBeginsAgainOnceThatIsSaved) {
  ASSERT_OK(log_.start(listener_));
  ASSERT_TRUE(comes_to_rest());
  const int checkpoints = listener_.checkpoints();

  listener_.expect(1);
  log_.append({{.id = 1, .data = "write"}});
  listener_.settle();
  log_.on_applied(Index(listener_.history().rbegin()->first));
  EXPECT_TRUE(tests::eventually([this] { return threads_.checkpointer->woken(); }));
  for (int i = 0; i < 3; ++i) EXPECT_LE(step(), Planner::kInterval) << "the file lacks the write";

  ASSERT_TRUE(comes_to_rest());
  EXPECT_GT(listener_.checkpoints(), checkpoints);
}

}  // namespace
}  // namespace keelson::native
