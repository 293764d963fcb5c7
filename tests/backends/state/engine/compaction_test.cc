// What compaction keeps, refuses, hashes and gives back.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/backends/state/engine/engine_support.h"

namespace keelson::engine {
namespace {

using backends::Bucket;
using model::Error;

std::string key_of(int i) {
  return "/registry/pods/pod-" + std::to_string(100000 + i);
}

int64_t count(const Engine& engine, std::string_view from, std::string_view to, Revision revision,
              Error want = Error::kNone) {
  model::RangeRequest r;
  r.key = from;
  r.range_end = to;
  r.revision = revision;
  r.count_only = true;
  Applied answer = engine.range(r);
  EXPECT_EQ(text_of(answer.error), text_of(want));
  std::string_view body = answer.body;
  int64_t n = 0;
  for (size_t i = 1, shift = 0; i < body.size(); ++i, shift += 7)
    n |= int64_t{body[i] & 0x7f} << shift;
  return n;
}

std::vector<std::pair<Revision, bool>> key_rows(const Engine& engine) {
  std::vector<std::pair<Revision, bool>> rows;
  SavedRows saved(*engine.checkpoint());
  for (const auto& [key, value] : saved.of(Bucket::kKey)) {
    Revision main = 0;
    for (int i = 0; i < 8; ++i)
      main = main << 8 | static_cast<uint8_t>(key[static_cast<size_t>(i)]);
    rows.emplace_back(main, key.size() == 18);
  }
  return rows;
}

TEST(Compaction, KeepsTheNewestRowAndATombstoneAtExactlyTheRevision) {
  Driver d;
  d.put("a", "1");  // 2
  d.put("a", "2");  // 3
  d.put("b", "1");  // 4
  d.erase("b");     // 5: gone below 8
  d.put("c", "1");  // 6
  d.put("a", "3");  // 7
  d.erase("c");     // 8: at exactly 8, kept
  d.put("a", "4");  // 9
  ASSERT_EQ(d.compact(8).error, Error::kNone);
  d.settle();
  using Rows = std::vector<std::pair<Revision, bool>>;
  EXPECT_EQ(key_rows(d.engine), (Rows{{7, false}, {8, true}, {9, false}}));
  EXPECT_EQ(d.engine.check(), "");
  // The next compaction takes the tombstone along.
  ASSERT_EQ(d.compact(9).error, Error::kNone);
  d.settle();
  EXPECT_EQ(key_rows(d.engine), (Rows{{9, false}}));
  EXPECT_EQ(d.engine.live_keys(), 1);
}

TEST(Compaction, ADeadTombstoneUnderANewerVersionIsNoRow) {
  Driver d;
  d.put("a", "1");  // 2
  d.erase("a");     // 3
  d.put("b", "1");  // 4
  d.put("a", "2");  // 5
  ASSERT_EQ(d.compact(4).error, Error::kNone);
  d.settle();
  EXPECT_EQ(key_rows(d.engine), (std::vector<std::pair<Revision, bool>>{{4, false}, {5, false}}));
  EXPECT_EQ(count(d.engine, "a", "b", 4), 0);
  model::HistoryChunk chunk = d.engine.history({5, 5, {"a", ""}, true, 10, 10});
  ASSERT_EQ(chunk.events.size(), 1u);
  EXPECT_FALSE(chunk.events[0].previous);
  ASSERT_EQ(d.compact(5).error, Error::kNone);
  d.settle();
  EXPECT_EQ(d.engine.check(), "");
}

TEST(Compaction, RefusesReadsBelowAndAnswersEtcdsErrors) {
  Driver d;
  for (int i = 0; i < 5; ++i) d.put("a", std::to_string(i));  // 2..6
  EXPECT_EQ(d.compact(7).error, Error::kFutureRev);
  EXPECT_EQ(d.compact(-1).error, Error::kCompacted);
  EXPECT_EQ(d.compact(0).error, Error::kNone);  // the first may be 0
  EXPECT_EQ(d.compact(0).error, Error::kCompacted);
  EXPECT_EQ(d.compact(4).error, Error::kNone);
  EXPECT_EQ(d.compact(4).error, Error::kCompacted);
  EXPECT_EQ(d.engine.compact_revision(), 4);
  count(d.engine, "a", "", 3, Error::kCompacted);
  EXPECT_EQ(count(d.engine, "a", "", 4), 1);
  EXPECT_EQ(count(d.engine, "a", "", -7), 1);
  EXPECT_EQ(d.engine.history({3, 6, {"a", ""}, false, 10, 10}).error, Error::kCompacted);
  EXPECT_EQ(d.engine.history({4, 6, {"a", ""}, false, 10, 10}).events.size(), 3u);
}

TEST(Compaction, WaitsForItsHashAndForSources) {
  Driver d;
  for (int i = 0; i < 100; ++i) d.put("a", std::to_string(i));
  d.compact(101);
  EXPECT_TRUE(d.engine.compaction_hash_pending());
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(d.engine.work_slice(1000));
  EXPECT_EQ(key_rows(d.engine).size(), 100u);
  model::HashReply before = d.engine.hash_kv(101);
  EXPECT_EQ(before.compact_revision, -1);
  d.engine.compute_compaction_hash();
  EXPECT_FALSE(d.engine.compaction_hash_pending());
  std::unique_ptr<backends::CheckpointSource> source = d.engine.checkpoint();
  EXPECT_FALSE(d.engine.work_slice(1000));
  EXPECT_FALSE(d.engine.compaction_finished(101));
  d.put("b", "x");  // writers go on under a source
  EXPECT_EQ(SavedRows(*source).of(Bucket::kKey).size(), 100u);
  source.reset();
  d.settle();
  EXPECT_TRUE(d.engine.compaction_finished(101));
  EXPECT_EQ(key_rows(d.engine).size(), 2u);
  model::HashReply after = d.engine.hash_kv(101);
  EXPECT_EQ(after.hash, before.hash);
  EXPECT_EQ(after.compact_revision, -1);
}

TEST(Compaction, TenHashesAreKept) {
  Driver d;
  for (int i = 0; i < 30; ++i) d.put("a", std::to_string(i));  // 2..31
  std::vector<uint32_t> hashes;
  for (Revision r = 5; r <= 17; ++r) {
    SavedRows rows(*d.engine.checkpoint());
    hashes.push_back(naive_hash_kv(rows.of(Bucket::kKey), r, r == 5 ? -1 : r - 1, true));
    d.compact(r);
    d.settle();
    EXPECT_EQ(d.engine.hash_kv(r).hash, hashes.back());
  }
  // 8..17 are stored and still answered although the store is compacted to 17.
  EXPECT_EQ(d.engine.hash_kv(17).hash, hashes.back());
  EXPECT_EQ(d.engine.hash_kv(17).compact_revision, 16);
  EXPECT_EQ(d.engine.hash_kv(7).error, Error::kCompacted);
}

// Counts at older revisions come from the log of births and deaths, over many of its blocks.
TEST(Compaction, CountsAtOlderRevisionsAreExact) {
  Driver d;
  struct Mark {
    Revision revision;
    int64_t all, part;
  };
  std::vector<Mark> marks;
  std::vector<bool> live(3000);
  auto mark = [&] {
    int64_t part = 0;
    for (size_t i = 1000; i < 1700; ++i) part += live[i] ? 1 : 0;
    marks.push_back({d.engine.revision(), std::count(live.begin(), live.end(), true), part});
  };
  uint64_t x = 12345;
  for (int i = 0; i < 12000; ++i) {
    x = x * 6364136223846793005ull + 1442695040888963407ull;
    size_t k = (x >> 33) % live.size();
    live[k] ? d.erase(key_of(static_cast<int>(k))) : d.put(key_of(static_cast<int>(k)), "v");
    live[k] = !live[k];
    if (i % 97 == 0) mark();
  }
  auto verify = [&](Revision from) {
    for (const Mark& m : marks) {
      if (m.revision < from) continue;
      ASSERT_EQ(count(d.engine, "/", "0", m.revision), m.all) << m.revision;
      ASSERT_EQ(count(d.engine, key_of(1000), key_of(1700), m.revision), m.part) << m.revision;
    }
  };
  verify(0);
  for (Revision compacted : {3000, 7777, 11000}) {
    d.compact(compacted);
    verify(compacted);
    d.settle();
    verify(compacted);
    EXPECT_EQ(d.engine.check(), "");
  }
}

TEST(Compaction, MemoryComesBack) {
  Driver d;
  constexpr int kKeys = 6000;
  std::string value(100, 'v');
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < kKeys; ++i) d.put(key_of(i * 7919 % kKeys), value);
  }
  for (int i = 0; i < kKeys; i += 2) d.erase(key_of(i));
  int64_t before = d.engine.resident_bytes();
  d.compact(d.engine.revision());
  d.settle();
  // A twelfth of the records is left; the index keeps its nodes for reuse.
  EXPECT_LT(d.engine.resident_bytes(), before / 3);
  EXPECT_EQ(d.engine.live_keys(), kKeys / 2);
  EXPECT_EQ(d.engine.check(), "");
}

TEST(Compaction, ADeletedKeyIsFoundUntilItsLastValueIsCompacted) {
  Driver d;
  for (int i = 0; i < 1000; ++i) d.put(key_of(i), "v");
  for (int i : {700, 3, 4, 999, 500}) d.erase(key_of(i));  // revisions 1002 to 1006
  d.put(key_of(500), "again");
  using Found = std::vector<std::pair<std::string, Revision>>;
  const auto deleted = [&](std::string from, std::string_view end) {
    Found found;
    for (model::DeletedKey next; !(next = d.engine.first_deleted({from, end})).key.empty();) {
      found.emplace_back(next.key, next.revision);
      from = next.key + '\0';
    }
    return found;
  };
  EXPECT_EQ(deleted(key_of(4), key_of(999)), (Found{{key_of(4), 1004}, {key_of(700), 1002}}));
  d.compact(1003);
  const Found kept{{key_of(4), 1004}, {key_of(999), 1005}};
  EXPECT_EQ(deleted("/", "0"), kept) << "before the rows are removed";
  d.settle();
  EXPECT_EQ(deleted("/", "0"), kept);
}

// etcd 3.7.4 loses this key: it keeps the tombstone of the compacted revision, drops the row of the
// put behind it, and ends at the next read of the key. The differential test found it.
TEST(Compaction, AKeyDeletedAndPutAgainInTheCompactedRevisionLives) {
  Driver d;
  d.put("a", "old");
  model::TxnRequest txn;
  model::DeleteRangeRequest all;
  all.key = "a";
  all.range_end = std::string_view("\0", 1);
  model::PutRequest again;
  again.key = "a";
  again.value = "new";
  txn.success.emplace_back(all);
  txn.success.emplace_back(again);
  d.apply(std::move(txn));
  ASSERT_EQ(d.engine.revision(), 3);
  d.compact(3);
  d.settle();
  SavedRows rows(*d.engine.checkpoint());
  ASSERT_EQ(rows.of(backends::Bucket::kKey).size(), 1u);
  EXPECT_EQ(rows.of(backends::Bucket::kKey)[0].first, revision_key(3, 1, false));
  model::RangeRequest range;
  range.key = "a";
  EXPECT_NE(d.engine.range(range).body.find("new"), std::string::npos);
}

}  // namespace
}  // namespace keelson::engine
