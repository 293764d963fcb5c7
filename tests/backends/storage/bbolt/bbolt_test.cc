// The database file: what the writer writes, the reader reads; what is damaged is named, not
// followed.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>

#include "api/base/bytes.h"
#include "api/base/digest.h"
#include "backends/storage/bbolt/format.h"
#include "backends/storage/bbolt/reader.h"
#include "backends/storage/bbolt/writer.h"
#include "tests/support/memory_file.h"
#include "tests/support/seed.h"
#include "tests/support/status.h"

namespace keelson::bbolt {
namespace {

using Rows = std::map<std::string, std::string>;
using Database = std::map<std::string, Rows>;

Layout add(const Database& database, BulkWriter writer) {
  for (const auto& [name, rows] : database) {
    EXPECT_TRUE(writer.begin_bucket(name).ok());
    for (const auto& [key, value] : rows) EXPECT_TRUE(writer.add(key, value).ok());
    EXPECT_TRUE(writer.end_bucket().ok());
  }
  Layout layout;
  EXPECT_TRUE(writer.finish(layout).ok());
  return layout;
}

void write(const Database& database, tests::MemoryFile& file) {
  file.bytes = std::string(2 * kPageSize, '\0');
  const Layout layout =
      add(database, BulkWriter([&](uint64_t offset, std::string_view pages) -> absl::Status {
            EXPECT_EQ(offset, file.bytes.size()) << "pages come in their order";
            return file.write_at(offset, pages);
          }));
  EXPECT_EQ(layout.size(), file.bytes.size());
  EXPECT_TRUE(file.write_at(0, head_pages(7, layout)).ok());
  // Found without an output, the layout is the same.
  Layout planned = add(database, BulkWriter());
  planned.sum = layout.sum;
  EXPECT_EQ(planned, layout);
}

absl::Status open_reader(tests::MemoryFile& file, std::unique_ptr<Reader>& reader) {
  KEELSON_ASSIGN_OR_RETURN(reader, Reader::open(file));
  return absl::OkStatus();
}

absl::Status read(tests::MemoryFile& file, Database& out) {
  KEELSON_ASSIGN_OR_RETURN(const auto reader, Reader::open(file));
  for (const std::string& name : reader->buckets()) {
    Rows& rows = out[name];
    KEELSON_RETURN_IF_ERROR(reader->rows(name, [&](std::string_view key, std::string_view value) {
      rows.emplace(key, value);
      return true;
    }));
  }
  return absl::OkStatus();
}

std::string random_bytes(std::mt19937_64& random, size_t size) {
  std::string out(size, '\0');
  for (char& c : out) c = static_cast<char>(random());
  return out;
}

Database random_database(std::mt19937_64& random) {
  Database database;
  for (const char* name : {"alarm", "key", "lease", "meta"}) {
    Rows& rows = database[name];
    size_t count = random() % 4 == 0 ? random() % 3 : random() % 3000;
    for (size_t i = 0; i < count; ++i) {
      size_t size = random() % 100 == 0 ? random() % 50'000 : random() % 300;
      rows[random_bytes(random, 1 + random() % 40)] = random_bytes(random, size);
    }
  }
  return database;
}

TEST(Bbolt, AnEmptyDatabaseHasItsBuckets) {
  tests::MemoryFile file;
  write({{"key", {}}, {"meta", {}}}, file);
  Database found;
  EXPECT_OK(read(file, found));
  EXPECT_EQ(found, (Database{{"key", {}}, {"meta", {}}}));
}

TEST(Bbolt, RoundTrip) {
  std::mt19937_64 random(tests::run_seed());
  for (int round = 0; round < 10; ++round) {
    Database database = random_database(random);
    tests::MemoryFile file;
    write(database, file);
    Database found;
    ASSERT_OK(read(file, found));
    ASSERT_TRUE(found == database);
  }
}

TEST(Bbolt, LongKeysStillMakeATree) {
  Database database;
  for (int i = 0; i < 300; ++i) {
    std::string key(kMaxKeySize, 'k');
    base::store_be32(key.data(), static_cast<uint32_t>(i));
    database["key"][key] = "v";
  }
  tests::MemoryFile file;
  write(database, file);
  Database found;
  ASSERT_OK(read(file, found));
  EXPECT_TRUE(found == database);
}

// The last page of a level was left alone on a branch of its own where the one before was just
// full. bbolt takes such a branch for a fault of its own: etcd died in the first compaction that
// emptied the page.
TEST(Bbolt, NoBranchHasOneChild) {
  // A leaf takes one of these rows, and a branch 123 leaves.
  for (int rows = 100; rows < 150; ++rows) {
    Database database;
    for (int i = 0; i < rows; ++i) {
      std::string key(17, '_');
      base::store_be64(key.data(), static_cast<uint64_t>(i));
      database["key"][key] = std::string(10'000, 'v');
    }
    tests::MemoryFile file;
    write(database, file);
    std::string bytes;
    const uint64_t size = file.size().value();
    ASSERT_TRUE(file.read_at(0, size, bytes).ok());
    for (size_t at = 0, pages = 1; at < size; at += pages * kPageSize) {
      const uint16_t flags = base::load_le16(bytes.data() + at + 8);
      const uint16_t count = base::load_le16(bytes.data() + at + 10);
      pages = 1 + base::load_le32(bytes.data() + at + 12);
      EXPECT_TRUE(flags != 1 || count >= 2) << "of " << rows << " rows";
    }
    Database found;
    ASSERT_OK(read(file, found));
    EXPECT_TRUE(found == database);
  }
}

TEST(Bbolt, TheVisitorCanStop) {
  tests::MemoryFile file;
  Database database;
  for (int i = 0; i < 5000; ++i) database["key"]["k" + std::to_string(i)] = "v";
  write(database, file);
  std::unique_ptr<Reader> reader;
  ASSERT_OK(open_reader(file, reader));
  int seen = 0;
  EXPECT_OK(reader->rows("key", [&](auto, auto) { return ++seen < 3; }));
  EXPECT_EQ(seen, 3);
  EXPECT_OK(reader->rows("none", [&](auto, auto) { return ++seen > 0; }));
  EXPECT_EQ(seen, 3);
}

TEST(Bbolt, TheOtherMetaPageServesWhenOneIsDamaged) {
  tests::MemoryFile file;
  write({{"meta", {{"k", "v"}}}}, file);
  file.bytes[kPageHeaderSize + 20] ^= 1;
  std::unique_ptr<Reader> reader;
  ASSERT_OK(open_reader(file, reader));
  EXPECT_EQ(reader->txid(), 6u);
  file.bytes[kPageSize + kPageHeaderSize + 20] ^= 1;
  EXPECT_EQ(Reader::open(file).status(),
            absl::DataLossError("database file has no valid meta page"));
}

TEST(Bbolt, AShorterFileIsRefused) {
  tests::MemoryFile file;
  write({{"key", {{"k", std::string(20'000, 'v')}}}}, file);
  file.bytes.resize(file.bytes.size() - kPageSize);
  std::unique_ptr<Reader> reader;
  EXPECT_EQ(Reader::open(file).status(),
            absl::DataLossError("database file is shorter than its meta page says"));
}

TEST(Bbolt, APageThatRefersToItselfEnds) {
  tests::MemoryFile file;
  Database database;
  for (int i = 0; i < 5000; ++i) database["key"]["key" + std::to_string(i)] = "some value";
  write(database, file);
  std::unique_ptr<Reader> reader;
  ASSERT_OK(open_reader(file, reader));
  // The bucket's root is a branch: point each branch's first child at the branch itself.
  for (uint64_t page = 2; page < reader->pages(); ++page) {
    char* at = file.bytes.data() + page * kPageSize;
    if (base::load_le16(at + 8) == kBranchFlag) base::store_le64(at + kPageHeaderSize + 8, page);
  }
  ASSERT_OK(open_reader(file, reader));
  EXPECT_FALSE(reader->rows("key", [](auto, auto) { return true; }).ok());
}

// A changed bit of a value looks like any other value.
TEST(Bbolt, AChangedBitIsNoticed) {
  std::mt19937_64 random(tests::run_seed());
  tests::MemoryFile file;
  write(random_database(random), file);
  std::unique_ptr<Reader> reader;
  ASSERT_OK(open_reader(file, reader));
  EXPECT_OK(reader->check());
  for (int round = 0; round < 50; ++round) {
    char& byte = file.bytes[2 * kPageSize + random() % (file.bytes.size() - 2 * kPageSize)];
    const char before = byte;
    byte = static_cast<char>(byte ^ (1 << random() % 8));
    EXPECT_FALSE(reader->check().ok());
    byte = before;
  }
  EXPECT_OK(reader->check());
  // As bbolt writes its meta pages when it has changed others.
  file.bytes.back() ^= 1;
  file.bytes.replace(2 * kPageSize - kSumSize, kSumSize, kSumSize, '\0');
  file.bytes.replace(kPageSize - kSumSize, kSumSize, kSumSize, '\0');
  ASSERT_OK(open_reader(file, reader));
  EXPECT_OK(reader->check());
}

TEST(Bbolt, DamageNeverCrashesTheReader) {
  std::mt19937_64 random(tests::run_seed());
  tests::MemoryFile whole;
  write(random_database(random), whole);
  for (int round = 0; round < 300; ++round) {
    tests::MemoryFile file = whole;
    for (int i = 0; i < 8; ++i) {
      // Headers and elements, where damage leads somewhere.
      size_t page = 2 + random() % (file.bytes.size() / kPageSize - 2);
      file.bytes[page * kPageSize + random() % 64] = static_cast<char>(random());
    }
    Database found;
    const absl::Status status = read(file, found);
    EXPECT_TRUE(status.ok() || absl::IsDataLoss(status)) << status;
  }
}

// A flipped bit of a page's element count left out sixteen of 301 keys without a word.
TEST(Bbolt, AWrongCountOfElementsIsNoticed) {
  Database database;
  for (int i = 0; i < 40; ++i)
    database["key"]["k" + std::to_string(100 + i)] = std::string(50, 'v');
  tests::MemoryFile whole;
  write(database, whole);
  int noticed = 0;
  for (size_t page = 2; page < whole.bytes.size() / kPageSize; ++page) {
    const char* head = whole.bytes.data() + page * kPageSize;
    const uint16_t count = base::load_le16(head + 10);
    if (base::load_le16(head + 8) != kLeafFlag || count != 40) continue;
    for (const int bit : {0, 3, 5}) {
      tests::MemoryFile file = whole;
      file.bytes[page * kPageSize + 10] ^= static_cast<char>(1 << bit);
      Database found;
      EXPECT_FALSE(read(file, found).ok()) << "bit " << bit;
      ++noticed;
    }
  }
  EXPECT_EQ(noticed, 3);
}

// The same nodes in pages of another size.
std::string with_pages_of(size_t page_size, const std::string& bytes) {
  struct Node {
    size_t at, size;
    uint64_t id;
  };
  std::map<uint64_t, Node> nodes;  // by their old number
  uint64_t next = 2;
  for (size_t at = 2 * kPageSize; at < bytes.size();) {
    const size_t size = (1 + size_t{base::load_le32(bytes.data() + at + 12)}) * kPageSize;
    nodes[at / kPageSize] = {at, size, next};
    next += (size + page_size - 1) / page_size;
    at += size;
  }
  std::string out(next * page_size, '\0');
  const auto move = [&](char* number) {
    if (base::load_le64(number) != 0) {
      base::store_le64(number, nodes.at(base::load_le64(number)).id);
    }
  };
  for (const auto& [old, node] : nodes) {
    char* page = out.data() + node.id * page_size;
    std::copy_n(bytes.data() + node.at, node.size, page);
    base::store_le64(page, node.id);
    base::store_le32(page + 12, static_cast<uint32_t>((node.size - 1) / page_size));
    for (size_t i = 0; i < base::load_le16(page + 10); ++i) {
      char* element = page + kPageHeaderSize + i * kElementSize;
      if (base::load_le16(page + 8) == kBranchFlag) {
        move(element + 8);
      } else if (base::load_le32(element) == kBucketElement) {
        move(element + base::load_le32(element + 4) + base::load_le32(element + 8));
      }
    }
  }
  for (size_t id = 0; id < 2; ++id) {
    char* page = out.data() + id * page_size;
    std::copy_n(bytes.data() + id * kPageSize, kPageHeaderSize + kMetaSize, page);
    char* at = page + kPageHeaderSize;
    base::store_le32(at + 8, static_cast<uint32_t>(page_size));
    move(at + 16);
    base::store_le64(at + 40, next);
    base::store_le64(at + 56, base::fnv1a64({at, 56}));
  }
  return out;
}

// Machines with memory pages of 16 or 64 KiB (ARM64, POWER) write such files; they had "no valid
// meta page".
TEST(Bbolt, PagesMayBeLarger) {
  std::mt19937_64 random(tests::run_seed());
  const Database database = random_database(random);
  tests::MemoryFile usual;
  write(database, usual);
  for (const size_t page_size : {1024, 16384, 65536}) {
    SCOPED_TRACE(page_size);
    tests::MemoryFile file;
    file.bytes = with_pages_of(page_size, usual.bytes);
    std::unique_ptr<Reader> reader;
    for (const uint64_t damaged : {0, 1}) {
      ASSERT_OK(open_reader(file, reader));
      EXPECT_EQ(reader->page_size(), page_size);
      EXPECT_EQ(reader->txid(), 7 - damaged);
      Database found;
      ASSERT_OK(read(file, found));
      EXPECT_TRUE(found == database);
      file.bytes[damaged * page_size + kPageHeaderSize + 20] ^= 1;  // the root's page
    }
    EXPECT_EQ(Reader::open(file).status(),
              absl::DataLossError("database file has no valid meta page"));
  }
}

TEST(BboltDeathTest, RowsOutOfOrderAreOurBug) {
  BulkWriter writer;
  ASSERT_TRUE(writer.begin_bucket("key").ok());
  ASSERT_TRUE(writer.add("b", "1").ok());
  EXPECT_DEATH((void)writer.add("a", "2"), "rows out of order");
}

}  // namespace
}  // namespace keelson::bbolt
