#include "backends/native/replication/catch_up_reader.h"

namespace keelson::native {

void CatchUpReader::start(std::shared_ptr<WalRead> read) {
  executor_.post([this, read = std::move(read)](base::JobStatus status) {
    if (status == base::JobStatus::kRun) execute(*read);
  });
}

void CatchUpReader::execute(WalRead& read) const {
  uint64_t bytes = 0;
  absl::Status decrypted;
  read.status = read.source->read(read.from, read.last, [&](const core::Entry& stored) {
    core::Entry& entry = read.entries.emplace_back(stored);
    decrypted = encryption_.to_plaintext(entry);
    bytes += entry.data.size() + kBufferedEntryOverhead;
    return decrypted.ok() && bytes < read.max_bytes;
  });
  read.status.Update(decrypted);
  read.done = true;
  on_done_();
}

}  // namespace keelson::native
