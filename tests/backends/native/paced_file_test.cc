// The sync latency that a checkpoint reports does not grow with the size of the file.
#include "backends/native/database/paced_file.h"

#include <gtest/gtest.h>

#include "tests/support/manual_clock.h"
#include "tests/support/memory_file.h"

namespace keelson::native {
namespace {

class SlowSyncFile final : public tests::MemoryFile {
 public:
  base::IoError sync_data() override {
    clock.advance(latency);
    return {};
  }
  base::IoError sync_all() override { return sync_data(); }

  tests::ManualClock clock;
  base::Duration latency = std::chrono::milliseconds(20);
};

TEST(PacedFile, ReportsTheSlowestSync) {
  SlowSyncFile file;
  PacedFile paced(file, /*sync_every=*/4, {}, &file.clock);
  for (uint64_t offset = 0; offset < 400; offset += 4) {
    ASSERT_TRUE(paced.write_at(offset, "data").ok());
  }
  EXPECT_EQ(paced.longest_sync(), std::chrono::milliseconds(20));
  for (const int milliseconds : {300, 10}) {
    file.latency = std::chrono::milliseconds(milliseconds);
    ASSERT_TRUE(paced.sync_all().ok());
    EXPECT_EQ(paced.longest_sync(), std::chrono::milliseconds(300));
  }
}

}  // namespace
}  // namespace keelson::native
