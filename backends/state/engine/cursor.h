// A range read in chunks. Between chunks it holds a revision and the next key, nothing else; each
// chunk pins the state published then and reads at that revision. A range that is not sorted by key
// holds all its keys instead.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/model/store.h"
#include "backends/state/engine/state_machine.h"

namespace keelson::engine {

class Cursor final : public model::RangeCursor {
 public:
  // `machine` is the engine's own pointer: a restore replaces what it points to, and the cursor is
  // then answered as compacted.
  Cursor(const std::unique_ptr<StateMachine>& machine, const model::RangeRequest& request,
         Evicted evicted);
  // Resolves the asked revision and counts. Called once, before next(). A sort by value may wait
  // for the disk.
  model::Error open(Revision asked);
  Chunk next(size_t max_keys, size_t max_bytes) override {
    return read(max_keys, max_bytes, evicted_, ValueLoader::IfBusy::kFail);
  }
  void next_from_disk(size_t max_keys, size_t max_bytes, base::Done<Chunk> done) override {
    std::move(done)(read(max_keys, max_bytes, Evicted::kLoad, ValueLoader::IfBusy::kOverdraw));
  }
  Summary summarize() override;

 private:
  static constexpr uint64_t kMaxKeys = 1 << 20;  // of one chunk

  // Fills sorted_keys_ in the order in which Range returns them.
  model::Error sort_keys(const Snapshot& state);
  Chunk read(size_t max_keys, size_t max_bytes, Evicted evicted, ValueLoader::IfBusy if_busy);

  const std::unique_ptr<StateMachine>& machine_;
  const StateMachine* opened_on_;
  const Evicted evicted_;
  std::string next_key_, end_;
  Columns columns_;
  bool count_only_;
  model::SortTarget sort_target_;
  std::vector<std::string> sorted_keys_;  // unless sorted by key
  base::Reservation sorted_keys_memory_;
  size_t returned_ = 0;  // keys in the chunks so far
  uint64_t left_;
  Revision revision_ = 0;  // read at
  Revision header_ = 0;    // current when opened
  int64_t count_ = 0;
};

}  // namespace keelson::engine
