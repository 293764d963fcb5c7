#include "backends/native/entries/wal_upkeep.h"

#include <vector>

#include "api/base/check.h"

namespace keelson::native {

void WalUpkeep::on_written() {
  if (parts_.storage.failed()) return;
  // On a full disk the node asks for room on every tick, and each of those rounds tries again.
  if (unrecorded_ && !WalStorage::is_full(parts_.storage.record_checkpoint(*unrecorded_))) {
    unrecorded_.reset();
    parts_.checkpointer.released();
  }
  const Index last(parts_.storage.files().next_index().value() - 1);
  parts_.checkpointer.log_grew(parts_.storage.take_written(), last);
}

void WalUpkeep::free_space() {
  if (parts_.storage.free_space()) parts_.checkpointer.released();
}

void WalUpkeep::start_segment() {
  KEELSON_CHECK(segment_requested_, "each request starts one segment");
  // Raft's log may be ahead of the WAL here, and without disk space no segment is started.
  const Index first = parts_.storage.files().next_index();
  if (parts_.storage.begin_segment().ok() && parts_.storage.files().segment_start() == first) {
    parts_.encryption.on_segment_started(first);
    // The empty entry lets a checkpoint lie behind all that the earlier segments hold.
    parts_.inbox.propose(std::vector<node::Proposal>(1));
  }
  segment_requested_ = false;
}

}  // namespace keelson::native
