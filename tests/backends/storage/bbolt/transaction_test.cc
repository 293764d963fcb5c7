// Changing a database file: what it costs, and what readers and scans find afterwards.
#include "backends/storage/bbolt/transaction.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <random>
#include <string>
#include <vector>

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

std::string numbered(uint64_t number, size_t size = 8) {
  std::string out(size, '\0');
  base::store_be64(out.data(), number);
  return out;
}

class TransactionTest : public testing::Test {
 protected:
  // Returns the pages that it took.
  uint64_t commit(const std::function<void(Transaction&)>& fill) {
    const uint64_t before = state.free.end() - state.free.count();
    Transaction transaction(file, state, [&](std::string_view key, uint64_t offset, size_t size) {
      places[std::string(key)] = {offset, size};
    });
    fill(transaction);
    EXPECT_OK(transaction.prepare());
    EXPECT_OK(transaction.commit(1));
    return state.free.end() - state.free.count() - before;
  }
  uint64_t append(size_t rows, size_t value_bytes) {
    return commit([&](Transaction& transaction) {
      const size_t end = state.large.leaves().size();
      transaction.begin_splice("key", end, end);
      for (size_t i = 0; i < rows; ++i) {
        const std::string key = numbered(next_key++, key_bytes);
        keys[key] = key.substr(0, 8) + std::string(value_bytes, 'v');
        EXPECT_OK(transaction.add(key, keys[key]));
      }
      transaction.end_bucket();
      transaction.begin_bucket("lease");
      for (const auto& [key, value] : leases) EXPECT_OK(transaction.add(key, value));
      transaction.end_bucket();
    });
  }
  // Of a random range of leaves it keeps some, thins some and drops the others.
  void thin(std::mt19937_64& random) {
    const std::vector<Child> leaves = state.large.leaves();
    const size_t begin = random() % 3 == 0 ? 0 : random() % (leaves.size() + 1);
    const size_t end = std::min<size_t>(leaves.size(), begin + random() % 40);
    const uint64_t kinds = 1 + random() % 3;
    commit([&](Transaction& transaction) {
      transaction.begin_splice("key", begin, end);
      for (size_t i = begin; i < end; ++i) {
        const uint64_t kind = random() % kinds;
        if (kind == 2) transaction.keep_leaf(i);
        auto row = keys.find(leaves[i].first_key);
        for (uint32_t n = 0; kind != 2 && n < leaves[i].elements; ++n) {
          const bool stays = kind == 1 && random() % 2 == 0;
          if (stays) transaction.add(row->first, row->second).IgnoreError();
          row = stays ? std::next(row) : keys.erase(row);
        }
      }
      transaction.end_bucket();
    });
  }

  static Table rows_of(Reader& reader, std::string_view bucket) {
    Table out;
    EXPECT_OK(reader.rows(bucket, [&](std::string_view key, std::string_view value) {
      return out.emplace(key, value).second;
    }));
    return out;
  }

  // As a start does it. The pieces must have all rows, at their places.
  absl::StatusOr<FileState> load() {
    KEELSON_ASSIGN_OR_RETURN(const auto reader, Reader::open(file));
    KEELSON_ASSIGN_OR_RETURN(const std::vector<Child> leaves, reader->leaves("key"));
    const BucketScan scan(file, kPageSize, reader->pages(), leaves);
    std::vector<Child> described;
    Table found;
    std::string buffer;
    const auto visit = [&](std::string_view key, std::string_view value, uint64_t offset) {
      found.emplace(key, file.bytes.substr(offset, value.size()));
      return absl::OkStatus();
    };
    for (size_t piece = 0; piece < scan.pieces(); ++piece)
      KEELSON_RETURN_IF_ERROR(scan.read(piece, buffer, visit, described));
    absl::StatusOr<FileState> loaded = reader->load_state("key", std::move(described));
    EXPECT_TRUE(!loaded.ok() || found == keys);
    return loaded;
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
    const absl::StatusOr<FileState> loaded = load();
    ASSERT_OK(loaded);
    EXPECT_EQ(loaded->used_pages(), state.used_pages()) << "no page is lost";
    for (size_t level = 1; level < state.large.levels().size(); ++level) {
      for (const Child& branch : state.large.levels()[level]) EXPECT_GE(branch.elements, 2u);
    }
  }
  // With the newer meta page torn, the file must have its previous state.
  void expect_older_state_intact() {
    tests::MemoryFile torn;
    torn.bytes = file.bytes;
    torn.bytes[state.meta_page * kPageSize + kPageHeaderSize] ^= 1;
    const auto reader = Reader::open(torn);
    ASSERT_OK(reader);
    EXPECT_OK((*reader)->check());
  }

  tests::MemoryFile file;
  FileState state;
  Table keys, leases;
  uint64_t next_key = 0;
  size_t key_bytes = 8;
  std::map<std::string, std::pair<uint64_t, size_t>> places;
};

TEST_F(TransactionTest, RandomChangesReadBackAndReuseOnlyFreePages) {
  std::mt19937_64 random(tests::run_seed());
  key_bytes = 900;  // so that the tree is deep
  uint64_t taken = 0;
  for (int round = 0; round < 600 && !HasFailure(); ++round) {
    for (uint64_t i = random() % 20; i > 0; --i) {
      const std::string key = numbered(random() % 500);
      leases[key] = std::string(random() % 60, 'l');
      if (random() % 3 == 0) leases.erase(key);
    }
    if (random() % 100 == 0) leases.clear();
    state.release(UINT64_MAX);
    taken += append(round < 3 ? 0 : random() % 4, random() % (random() % 10 == 0 ? 100'000 : 300));
    if (random() % 20 == 0) thin(random);
    if (round > 10 && random() % 50 == 0) {
      state = load().value();
      ASSERT_OK(mirror_meta_page(file, state));
    }
    if (round >= 10 && round % 13 != 0) continue;
    expect_whole();
    state.release(UINT64_MAX);
    for (const Extent& extent : state.free.extents())
      file.bytes.replace(extent.page * kPageSize, extent.count * kPageSize,
                         extent.count * kPageSize, 'x');
    expect_older_state_intact();
  }
  expect_whole();
  EXPECT_LT(file.bytes.size() / kPageSize, taken / 2);
}

TEST_F(TransactionTest, APageIsNotFreedUnderAnEarlierReader) {
  append(1, 100);
  const uint64_t read_at = state.txid;
  for (int i = 0; i < 3; ++i) append(1, 100);
  state.release(read_at);
  EXPECT_EQ(state.free.count(), 0u);
  state.release(state.txid);
  EXPECT_GT(state.free.count(), 0u);
}

TEST_F(TransactionTest, TheCostFollowsTheChange) {
  for (uint64_t id = 0; id < 20'000; ++id) leases[numbered(2 * id)] = "ttl";
  append(3000, 4096);
  EXPECT_EQ(append(0, 0), 1u) << "the root";
  leases[numbered(20'001)] = "ttl";
  leases.erase(numbered(8));
  // Besides: a leaf of keys, the right edge above it, two leaves of leases, and their branches.
  EXPECT_LE(append(1, 100), 9u);
  for (uint64_t id = 0; id < 300; ++id) {
    leases[numbered(10'001 + 2 * id)] = "ttl";
    ASSERT_LE(append(0, 0), 12u) << "a split must not shift the later leaves";
  }
  expect_whole();
}

TEST_F(TransactionTest, AScanNoticesDamageToEveryPageInUse) {
  leases[numbered(1)] = std::string(2000, 'l');
  for (int i = 0; i < 4; ++i) append(40, 5000);
  uint64_t noticed = 0;
  for (size_t page = 2; page < state.layout.pages; ++page) {
    char& byte = file.bytes[page * kPageSize + page * 37 % kPageSize];
    byte ^= 4;
    noticed += absl::IsDataLoss(load().status());
    byte ^= 4;
  }
  EXPECT_EQ(noticed, state.used_pages() - 2);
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
