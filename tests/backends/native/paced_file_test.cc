// The sync latency that a checkpoint reports does not grow with the size of the file.
#include "backends/native/database/paced_file.h"

#include <gtest/gtest.h>

#include "backends/native/database/checkpoint_pace.h"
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

TEST(PacedFile, SyncsSmallPiecesWhileItIsToldTo) {
  SlowSyncFile file;
  PacedFile paced(file, /*sync_every=*/8 << 20, {}, &file.clock);
  paced.set_piece_bytes(128 << 10);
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
  paced.set_piece_bytes(std::nullopt);
  EXPECT_EQ(syncs_of_a_write(), 0);
}

TEST(CheckpointPace, IsSlowUntilItIsUrgentOrLate) {
  const auto pace = [](PaceFacts facts) {
    facts.file_slack_bytes = 24 << 20;
    return choose_pace(facts);
  };
  EXPECT_EQ(pace({}).piece_bytes, 128u << 10);
  EXPECT_EQ(pace({.elapsed = std::chrono::milliseconds(650)}).piece_bytes, 512u << 10);
  for (const PaceFacts& facts :
       {PaceFacts{.serving = false}, PaceFacts{.store_waits = true}, PaceFacts{.replacing = true},
        PaceFacts{.heavy_load = true}, PaceFacts{.disk = DiskLevel::kTight},
        PaceFacts{.unsaved_bytes = 33 << 20}, PaceFacts{.elapsed = std::chrono::seconds(2)}}) {
    EXPECT_EQ(pace(facts).piece_bytes, std::nullopt) << pace(facts).name;
  }
}

}  // namespace
}  // namespace keelson::native
