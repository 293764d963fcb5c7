// Appending to a database file: what it costs, and what readers and scans find afterwards.
#include "backends/storage/bbolt/transaction.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>

#include "api/base/bytes.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "backends/storage/bbolt/bucket_scan.h"
#include "backends/storage/bbolt/reader.h"
#include "tests/support/memory_file.h"
#include "tests/support/seed.h"
#include "tests/support/status.h"

namespace keelson::bbolt {
namespace {

using Table = std::map<std::string, std::string>;

std::string numbered(uint64_t number) {
  std::string out(8, '\0');
  base::store_be64(out.data(), number);
  return out;
}

class TransactionTest : public testing::Test {
 protected:
  // Returns the pages that it appended.
  uint64_t append(size_t rows, size_t value_bytes) {
    const uint64_t before = state.layout.pages;
    Transaction transaction(file, state, [&](std::string_view key, uint64_t offset, size_t size) {
      places[std::string(key)] = {offset, size};
    });
    transaction.begin_bucket("key", true);
    for (size_t i = 0; i < rows; ++i) {
      const std::string key = numbered(keys.size());
      keys[key] = key + std::string(value_bytes, 'v');
      EXPECT_OK(transaction.add(key, keys[key]).status());
    }
    transaction.end_bucket();
    transaction.begin_bucket("lease", false);
    for (const auto& [key, value] : leases) EXPECT_OK(transaction.add(key, value).status());
    transaction.end_bucket();
    EXPECT_OK(transaction.prepare().status());
    EXPECT_OK(transaction.commit(1).status());
    state = transaction.take_state();
    return state.layout.pages - before;
  }

  static Table rows_of(Reader& reader, std::string_view bucket) {
    Table out;
    EXPECT_OK(reader.rows(bucket, [&](std::string_view key, std::string_view value) {
      return out.emplace(key, value).second;
    }));
    return out;
  }

  // OK if the pieces have all rows, at their places, and add up to the checksum.
  absl::Status scan() {
    KEELSON_ASSIGN_OR_RETURN(const auto reader, Reader::open(file));
    KEELSON_ASSIGN_OR_RETURN(const std::vector<Child> leaves, reader->leaves("key"));
    const BucketScan scan(file, kPageSize, reader->layout(), leaves);
    BucketScan::Sum total, sum;
    Table found;
    std::string buffer;
    const auto visit = [&](std::string_view key, std::string_view value, uint64_t offset) {
      found.emplace(key, file.bytes.substr(offset, value.size()));
      return absl::OkStatus();
    };
    for (size_t piece = 0; piece < scan.pieces(); ++piece) {
      KEELSON_RETURN_IF_ERROR(scan.read(piece, buffer, visit, sum));
      total.append(sum);
    }
    if (!scan.covers_file() || total.crc != reader->layout().sum)
      return absl::DataLossError("checksum mismatch");
    EXPECT_TRUE(found == keys);
    return absl::OkStatus();
  }

  void expect_whole() {
    const auto reader = Reader::open(file);
    ASSERT_OK(reader);
    EXPECT_OK((*reader)->check());
    EXPECT_EQ((*reader)->txid() % 2, (*reader)->meta_page());
    EXPECT_TRUE(rows_of(**reader, "key") == keys);
    EXPECT_TRUE(rows_of(**reader, "lease") == leases);
    for (const auto& [key, value] : keys)
      ASSERT_EQ(file.bytes.substr(places[key].first, places[key].second), value);
    if (keys.empty()) return;
    EXPECT_OK(scan());
  }

  tests::MemoryFile file;
  FileState state;
  Table keys, leases;
  std::map<std::string, std::pair<uint64_t, size_t>> places;
};

TEST_F(TransactionTest, RandomChangesReadBackAndOverwriteNothing) {
  std::mt19937_64 random(tests::run_seed());
  for (int round = 0; round < 400; ++round) {
    for (uint64_t i = random() % 20; i > 0; --i) {
      const std::string key = numbered(random() % 500);
      leases[key] = std::string(random() % 60, 'l');
      if (random() % 3 == 0) leases.erase(key);
    }
    if (random() % 100 == 0) leases.clear();
    const std::string before = file.bytes.substr(std::min(file.bytes.size(), 2 * kPageSize));
    append(round < 3 ? 0 : random() % 4, random() % 10 == 0 ? random() % 100'000 : random() % 300);
    ASSERT_TRUE(std::string_view(file.bytes).substr(2 * kPageSize).starts_with(before));
    if (round < 10 || round % 57 == 0) expect_whole();
  }
  expect_whole();
}

TEST_F(TransactionTest, TheCostFollowsTheChange) {
  for (uint64_t id = 0; id < 20'000; ++id) leases[numbered(2 * id)] = "ttl";
  append(3000, 4096);
  // The right edge of the keys, and the root.
  EXPECT_LE(append(0, 0), 3u);
  leases[numbered(20'001)] = "ttl";
  leases.erase(numbered(8));
  // Besides: a leaf of keys, two of leases, and the branches above the leases.
  EXPECT_LE(append(1, 100), 9u);
  for (uint64_t id = 0; id < 300; ++id) {
    leases[numbered(10'001 + 2 * id)] = "ttl";
    ASSERT_LE(append(0, 0), 12u) << "a split must not shift the later leaves";
  }
  expect_whole();
}

TEST_F(TransactionTest, AScanNoticesADamagedPageOfAnyKind) {
  leases[numbered(1)] = std::string(2000, 'l');
  for (int i = 0; i < 4; ++i) append(40, 5000);
  for (size_t page = 2; page < state.layout.pages; ++page) {
    char& byte = file.bytes[page * kPageSize + page * 37 % kPageSize];
    byte ^= 4;
    EXPECT_EQ(scan().code(), absl::StatusCode::kDataLoss) << "page " << page;
    byte ^= 4;
  }
}

TEST(Crc32cConcat, IsTheChecksumOfBothParts) {
  std::mt19937_64 random(tests::run_seed());
  std::string bytes(100'000, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random());
  for (const size_t cut : {size_t{0}, size_t{1}, size_t{4096}, bytes.size() - 1, bytes.size()}) {
    EXPECT_EQ(base::crc32c_concat(base::crc32c(0, bytes.substr(0, cut)),
                                  base::crc32c(0, bytes.substr(cut)), bytes.size() - cut),
              base::crc32c(0, bytes));
  }
}

}  // namespace
}  // namespace keelson::bbolt
