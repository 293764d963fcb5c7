#include "tests/support/raft_disk.h"

#include <algorithm>

namespace keelson::tests {

core::Position RaftDisk::last() const {
  if (entries.empty()) return before;
  return {entries.back().index, entries.back().term};
}

bool RaftDisk::has(core::Position position) const {
  if (position.index <= before.index) return true;
  const size_t at = position.index.value() - before.index.value() - 1;
  return at < entries.size() && entries[at].term == position.term;
}

void RaftDisk::append(const core::Entry& entry) {
  while (!entries.empty() && entries.back().index >= entry.index) entries.pop_back();
  entries.push_back(entry);
}

void RaftDisk::save(const core::Output& output) {
  if (output.snapshot) {
    before = {output.snapshot->index, output.snapshot->term};
    entries.clear();
    store = before.index;
  }
  for (const core::Entry& entry : output.entries) append(entry);
  if (output.state) state = *output.state;
  if (output.sync) synced_commit = std::max(state.commit, store);  // as in restored()
}

void RaftDisk::save_partly(const core::Output& output, SeededRandom& random) {
  if (output.snapshot) return;  // it is put in place in one step
  const uint64_t whole = random.between(0, output.entries.size());
  for (size_t i = 0; i < whole; ++i) append(output.entries[i]);
}

void RaftDisk::crash(Index applied, SeededRandom* luck) {
  if (luck == nullptr || luck->chance(50)) state.commit = std::min(state.commit, synced_commit);
  synced_commit = state.commit;
  if (luck != nullptr && applied > store) {
    store = Index(luck->between(store.value(), applied.value()));
  }
}

void RaftDisk::compact(Index index) {
  while (!entries.empty() && entries.front().index <= index) {
    before = {entries.front().index, entries.front().term};
    entries.pop_front();
  }
}

core::RestoredState RaftDisk::restored(const core::Members& members) const {
  core::RestoredState out;
  out.state = state;
  out.state.commit = std::max(state.commit, store);
  out.members = members;
  out.before = before;
  out.entries.assign(entries.begin(), entries.end());
  out.applied = store;
  return out;
}

}  // namespace keelson::tests
