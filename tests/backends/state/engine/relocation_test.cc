// Moving records to other addresses changes nothing that a reader sees.
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>

#include "tests/backends/state/engine/engine_support.h"

namespace keelson::engine {
namespace {

struct SparseHeap final : base::Heap {
  int64_t fragmented_bytes() override { return 0; }
  bool in_sparse_slab(const void*) override { return true; }
  void flush_thread_cache() override {}
  void purge() override {}
};

class RelocationTest : public testing::Test {
 protected:
  // Several versions per key, tombstones, and keys with a lease.
  void SetUp() override {
    driver_.apply(model::LeaseGrantRequest{60, 7});
    for (int i = 0; i < 3000; ++i) {
      const std::string key = "k" + std::to_string(i % 1000);
      if (i % 7 == 0) {
        driver_.erase(key);
      } else {
        driver_.put(key, std::to_string(i), i % 3 == 0 ? 7 : 0);
      }
    }
  }
  void relocate_all() {
    Relocation pass{engine_.revision()};
    while (!pass.done) ASSERT_TRUE(engine_.relocate_slice(pass, heap_));
  }
  std::string list(Revision revision) {
    model::RangeRequest request;
    request.key = "k";
    request.range_end = "l";
    request.revision = revision;
    return engine_.range(request).body;
  }
  model::RecordRef last_record() {
    const Revision last = engine_.revision();
    return engine_.history({last, last, {"k", "l"}, false, 1, 1}).events.at(0).record;
  }

  Driver driver_;
  Engine& engine_ = driver_.engine;
  SparseHeap heap_;
};

TEST_F(RelocationTest, ReadersSeeTheSameState) {
  driver_.compact(1500);
  driver_.settle();
  const SavedRows rows(*engine_.checkpoint());
  const std::string lists = list(0) + list(1600);
  const model::RecordRef original = last_record();
  std::atomic<bool> stop{false};
  std::thread reader([&] {
    do {
      EXPECT_EQ(list(0) + list(1600), lists);
    } while (!stop);
  });
  for (int i = 0; i < 10; ++i) relocate_all();
  stop = true;
  reader.join();
  EXPECT_NE(last_record().get(), original.get());
  EXPECT_EQ(SavedRows(*engine_.checkpoint()).buckets, rows.buckets);
  EXPECT_EQ(engine_.check(), "");
  driver_.apply(model::LeaseRevokeRequest{7});
  driver_.compact(engine_.revision());
  driver_.settle();
  EXPECT_EQ(engine_.check(), "");
}

// Survivors of a compaction whose keys had been updated since kept all their pages resident.
TEST_F(RelocationTest, OlderVersionsMoveToo) {
  driver_.put("k", "survivor");
  const Revision at = engine_.revision();
  const model::RecordRef original = last_record();
  for (int i = 0; i < 100; ++i) driver_.put("k", "newer");
  driver_.compact(at);
  driver_.settle();
  relocate_all();
  const model::HistoryChunk chunk = engine_.history({at, at + 1, {"k", ""}, true, 2, 2});
  EXPECT_NE(chunk.events.at(0).record.get(), original.get());
  EXPECT_EQ(chunk.events.at(0).record->frame(), original->frame());
  EXPECT_EQ(chunk.events.at(1).previous.get(), chunk.events.at(0).record.get());
  EXPECT_EQ(engine_.check(), "");
}

TEST_F(RelocationTest, WaitsForCheckpointsAndCompactionHashes) {
  Relocation pass{engine_.revision()};
  auto checkpoint = engine_.checkpoint();
  EXPECT_FALSE(engine_.relocate_slice(pass, heap_));
  checkpoint.reset();
  EXPECT_TRUE(engine_.relocate_slice(pass, heap_));
  driver_.compact(engine_.revision());
  EXPECT_FALSE(engine_.relocate_slice(pass, heap_));
  driver_.settle();
  while (!pass.done) ASSERT_TRUE(engine_.relocate_slice(pass, heap_));
  EXPECT_EQ(engine_.check(), "");
}

}  // namespace
}  // namespace keelson::engine
