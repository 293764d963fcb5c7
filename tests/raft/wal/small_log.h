// A log with small segments in /wal, for the tests that write one and read it back.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "raft/wal/wal.h"
#include "tests/support/status.h"

namespace keelson::wal {

inline WalOptions options(uint64_t segment_bytes = 8192) {
  WalOptions out;
  out.dir = "/wal";
  out.segment_bytes = segment_bytes;
  return out;
}

inline absl::Status read(base::FileSystem& disk, Recovered& out) {
  return recover(disk, "/wal", Index(0), out);
}

inline std::unique_ptr<Wal> reopen(base::FileSystem& disk, const WalOptions& with = options()) {
  std::vector<HeldSegment> held;
  Recovered recovered;
  std::unique_ptr<Wal> wal;
  EXPECT_TRUE(Wal::lock(disk, with, Wal::Use::kWrite, held).ok());
  EXPECT_OK(recover(disk, "/wal", Index(0), recovered));
  EXPECT_TRUE(Wal::open(disk, with, recovered, std::move(held), wal).ok());
  return wal;
}

inline void append(Wal& wal, uint64_t index, const std::string& data) {
  core::Entry entry{Term(1), Index(index), core::EntryType::kNormal, data};
  ASSERT_TRUE(wal.append({&entry, 1}, {Term(1), MemberId(7), Index(index)}).ok());
  ASSERT_TRUE(wal.sync().ok());
}

inline std::vector<std::string> all_data(base::FileSystem& disk) {
  Recovered recovered;
  EXPECT_OK(read(disk, recovered));
  std::vector<std::string> out;
  EXPECT_OK(read_entries(disk, "/wal", recovered, {0, recovered.entries.size()},
                         [&](const EntryPlace&, std::string_view data) {
                           out.emplace_back(data);
                           return absl::OkStatus();
                         }));
  return out;
}

}  // namespace keelson::wal
