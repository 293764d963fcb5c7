// Corrupt records that a start can do without.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "raft/wal/remains.h"
#include "raft/wal/wal.h"
#include "tests/support/new_wal.h"
#include "tests/support/sim_disk.h"
#include "tests/support/status.h"

namespace keelson::wal {
namespace {

// Each entry is synced by itself, with a hard state.
void write_log(tests::SimDisk& disk, uint64_t entries) {
  const auto wal = tests::new_wal(disk, {.dir = "/wal", .segment_bytes = 8192});
  const std::string data(400, 'y');
  for (uint64_t i = 1; i <= entries; ++i) {
    const core::Entry entry{Term(2), Index(i), core::EntryType::kNormal, data};
    ASSERT_OK(wal->append({&entry, 1}, {Term(2), MemberId(7), Index(i)}));
    ASSERT_OK(wal->sync());
  }
}

// For each sector of three segments, and each checkpoint: what is read is all that it needs.
TEST(Wal, SkipsABadSectorOnlyBelowTheCheckpoint) {
  constexpr uint64_t kEntries = 40;
  tests::SimDisk disk(1);
  write_log(disk, kEntries);
  Recovered whole;
  ASSERT_OK(recover(disk, "/wal", Index(), whole));
  int skipped = 0, refused = 0;
  for (const EntryPlace& place : std::span(whole.entries).first(kEntries - 5)) {
    const std::string path = "/wal/" + whole.segments[place.segment].text();
    const std::string good = disk.contents(path);
    const size_t at = place.data_offset / kSector * kSector,
                 size = std::min(kSector, good.size() - at);
    for (const char fill : {'\0', '#'}) {
      disk.set_contents(path, std::string(good).replace(at, size, size, fill));
      for (uint64_t from = 1; from <= kEntries; ++from) {
        Recovered log;
        if (!recover(disk, "/wal", Index(from), log).ok()) {
          ++refused;
          continue;
        }
        skipped += log.skipped.ok() ? 0 : 1;
        ASSERT_GE(Index(from), place.index);
        ASSERT_LE(log.entries.front().index, Index(from + 1));
        ASSERT_EQ(log.last, Index(kEntries));
        ASSERT_EQ(log.state, whole.state);
        ASSERT_EQ(log.crc, whole.crc);
      }
    }
    disk.set_contents(path, good);
  }
  EXPECT_GT(skipped, 200);
  EXPECT_GT(refused, 200);
}

}  // namespace
}  // namespace keelson::wal
