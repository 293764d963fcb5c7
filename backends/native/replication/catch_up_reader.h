// The thread `catch-up`, which reads and decrypts entries from the WAL for followers that need
// them, so that the log thread does not wait for the disk.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "api/base/executor.h"
#include "backends/native/entries/log_encryption.h"
#include "raft/wal/entry_reader.h"

namespace keelson::native {

// Approximate memory of a buffered entry besides its data.
inline constexpr uint64_t kBufferedEntryOverhead = 160;

// One request. The reader owns it from start() until `done` is set.
struct WalRead {
  std::shared_ptr<wal::EntryReader> source;
  Index from, last;
  uint64_t max_bytes = 0;  // of memory; the read ends with the entry that reaches it
  absl::Status status;
  std::vector<core::Entry> entries;  // plaintext; at least one unless the read failed
  std::atomic<bool> done{false};
};

// Call it from one thread at a time.
class CatchUpReader {
 public:
  // `on_done` runs on the reader's thread after each read. The arguments must outlive the reader.
  CatchUpReader(base::Threads& threads, const base::Clock& clock, const LogEncryption& encryption,
                std::function<void()> on_done)
      : encryption_(encryption),
        on_done_(std::move(on_done)),
        executor_(threads, clock, {.name = "catch-up"}) {}

  // Queues a read. The first one starts the thread.
  void start(std::shared_ptr<WalRead> read);
  // Waits for the read in progress. Queued reads never finish.
  void stop() { executor_.stop(); }

 private:
  void execute(WalRead& read) const;

  const LogEncryption& encryption_;
  const std::function<void()> on_done_;
  base::Executor executor_;
};

}  // namespace keelson::native
