// The hash table of cells against a map, while it grows, shrinks and is searched.
#include "backends/state/engine/cell_table.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstring>
#include <ctime>
#include <random>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

#include "tests/support/seed.h"

namespace keelson::engine {
namespace {

using model::Record;

void unref(void*, void* record) {
  static_cast<Record*>(record)->unref();
}
void free_cell(void* pool, void* cell) {
  static_cast<CellPool*>(pool)->free(static_cast<Cell*>(cell));
}

// The table as the engine uses it: what is taken out is retired.
class Cells {
 public:
  ~Cells() {
    while (!map.empty()) erase(map.begin()->first);
    epochs.drain();
  }
  void insert(const std::string& key) {
    Cell* cell = pool.make(Record::make({key, "v", 2, 2, 1, 0}));
    table.insert(cell);
    map[key] = cell;
  }
  void erase(const std::string& key) {
    Cell* cell = map.at(key);
    map.erase(key);
    table.erase(cell);
    epochs.retire(&pool, cell, &free_cell);
    epochs.retire(nullptr, cell->newest(), &unref);
  }
  void publish() {
    epochs.seal();
    epochs.reclaim(1000);
  }

  Epochs epochs;
  CellPool pool;
  CellTable table{epochs, {}};
  std::unordered_map<std::string, Cell*> map;
};

TEST(CellTable, EqualsAMapWhileItGrowsAndShrinks) {
  std::mt19937_64 random(tests::run_seed());
  Cells cells;
  // Up, down and up again, through several sizes; at the end mostly slots that are gone.
  for (size_t goal : {30'000, 50, 9'000, 0, 5'000}) {
    while (cells.map.size() != goal) {
      std::string key = "/registry/pods/" + std::to_string(random() % 60'000);
      bool wanted = cells.map.size() < goal;
      if (cells.map.contains(key) == wanted) {
        if (!wanted || random() % 8 != 0) continue;
        cells.erase(key);
      } else if (wanted) {
        cells.insert(key);
      } else {
        cells.erase(cells.map.begin()->first);
      }
      if (random() % 64 == 0) cells.publish();
      auto found = cells.map.find(key);
      ASSERT_EQ(cells.table.find(key), found == cells.map.end() ? nullptr : found->second);
    }
    ASSERT_EQ(cells.table.size(), goal);
    for (const auto& [key, cell] : cells.map) ASSERT_EQ(cells.table.find(key), cell);
  }
}

TEST(CellTable, GivesMemoryBack) {
  Cells cells;
  for (int i = 0; i < 100'000; ++i) cells.insert(std::to_string(i));
  cells.publish();
  EXPECT_LE(cells.table.bytes(), 100'000 * 20u);
  for (int i = 0; i < 100'000; ++i) cells.erase(std::to_string(i));
  for (int i = 0; i < 200; ++i) cells.publish();
  EXPECT_LE(cells.table.bytes(), 128u << 10);
  // New keys all the time, few at once.
  for (int i = 0; i < 100'000; ++i) {
    cells.insert(std::to_string(i));
    if (i >= 10) cells.erase(std::to_string(i - 10));
    cells.publish();
  }
  EXPECT_LE(cells.table.bytes(), 128u << 10);
}

// With absl's hash these keys fell together whatever its salt was: their first eight bytes make a
// factor zero, which takes the salt and the next eight with it. 20,000 of them stopped the writer
// for five seconds.
TEST(CellTable, KeysThatFellTogetherAreFoundAtOnce) {
  Cells cells;
  const uint64_t zero = 0x13198a2e03707344;
  std::string key(32, 'k');
  auto spent = [] { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; };
  const double start = spent();
  for (uint64_t i = 0; i < 20'000; ++i) {
    std::memcpy(key.data(), &zero, sizeof zero);
    std::memcpy(key.data() + 8, &i, sizeof i);
    ASSERT_EQ(cells.table.find(key), nullptr);
    cells.insert(key);
  }
  EXPECT_LT(spent() - start, 1);  // measured: 0.02 s
}

// A key that is there all the time is found at every moment, whatever the table does around it.
TEST(CellTable, ReadersFindWhatIsThereWhileItGrows) {
  Cells cells;
  std::vector<std::string> lasting;
  for (int i = 0; i < 200; ++i) lasting.push_back("lasting-" + std::to_string(i));
  for (const std::string& key : lasting) cells.insert(key);
  std::atomic<const CellTable*> view{&cells.table};
  std::atomic<bool> done{false};
  std::atomic<int> missed{0}, rounds{0};
  std::vector<std::thread> readers;
  for (int n = 0; n < 2; ++n) {
    readers.emplace_back([&] {
      while (!done) {
        for (size_t i = 0; i < lasting.size(); ++i) {
          Epochs::Pin pin = cells.epochs.pin();
          const CellTable* table = view.load();
          const Cell* cell = table->find(lasting[i]);
          if (cell == nullptr || cell->key() != lasting[i]) ++missed;
          // These come and go.
          cell = table->find("brief-" + std::to_string(i));
          if (cell != nullptr && !cell->key().starts_with("brief-")) ++missed;
        }
        ++rounds;
      }
    });
  }
  for (int turn = 0; turn < 3 || rounds < 10; ++turn) {
    for (int i = 0; i < 20'000; ++i) {
      cells.insert("brief-" + std::to_string(i));
      if (i % 16 == 0) {
        view.store(&cells.table);
        cells.publish();
      }
    }
    for (int i = 0; i < 20'000; ++i) cells.erase("brief-" + std::to_string(i));
    view.store(&cells.table);
    cells.publish();
  }
  done = true;
  for (std::thread& reader : readers) reader.join();
  EXPECT_EQ(missed, 0);
}

}  // namespace
}  // namespace keelson::engine
