// The sync latency that a checkpoint reports does not grow with the size of the file.
#include "backends/native/database/paced_file.h"

#include <gtest/gtest.h>

#include "tests/support/manual_clock.h"
#include "tests/support/memory_file.h"

namespace keelson::native {
namespace {

class SlowSyncFile final : public tests::MemoryFile {
 public:
  absl::Status sync_data() override {
    clock.advance(latency);
    return absl::OkStatus();
  }
  absl::Status sync_all() override { return sync_data(); }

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

TEST(PacedFile, SyncsSmallPiecesUntilItIsUrgentOrLate) {
  SlowSyncFile file;
  PacedFile paced(file, /*sync_every=*/8 << 20, {}, &file.clock);
  bool urgent = false;
  paced.start_slowly([&] { return urgent; });
  const std::string data = std::string(512 << 10, 'a') + "end";
  const auto syncs_of_a_write = [&] {
    const base::MonotonicTime start = file.clock.now();
    EXPECT_TRUE(paced.write_at(0, data).ok());
    return (file.clock.now() - start) / file.latency;
  };
  EXPECT_EQ(syncs_of_a_write(), 4);
  std::string written;
  ASSERT_TRUE(file.read_at(0, data.size(), written).ok());
  EXPECT_TRUE(written == data);
  urgent = true;
  EXPECT_EQ(syncs_of_a_write(), 0);
  urgent = false;
  file.clock.advance(std::chrono::seconds(2));
  EXPECT_EQ(syncs_of_a_write(), 0);
}

}  // namespace
}  // namespace keelson::native
