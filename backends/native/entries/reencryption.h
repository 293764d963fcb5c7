// Takes the steps that LogEncryption names for a re-encryption, and reports what it waits for.
// Checkpoint thread only.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "backends/native/entries/log_encryption.h"
#include "raft/wal/wal.h"

namespace keelson::native {

// The references outlive it.
struct ReencryptionParts {
  const NativeParts& system;
  LogEncryption& encryption;
  wal::Wal& files;  // only the methods that allow another thread
  // Requests to the log thread: start a new segment; propose empty entries until the log reaches an
  // index.
  std::function<void()> end_segment;
  std::function<void(Index)> extend_log;
  std::function<bool()> has_leader;
};

class Reencryption {
 public:
  explicit Reencryption(ReencryptionParts parts) : parts_(std::move(parts)) {}

  // Returns whether it waits for a rewrite of the database file that begins after this call.
  // REQUIRES: no rewrite is under way.
  bool step(Index applied);
  bool under_way() const { return parts_.encryption.reencrypting(); }
  // The ends of such a rewrite.
  void on_rewritten();
  void on_rewrite_postponed() {
    rewrite_problem_ = "is rewritten when the running compaction ends";
  }
  void on_rewrite_failed(const absl::Status& error);

 private:
  // These return what re-encryption is then doing or waiting for.
  std::string take(LogEncryption::Step step, bool begins);
  std::string commit_segment_start();

  const ReencryptionParts parts_;
  absl::Status status_;                 // of the last step, so that a lasting error is logged once
  base::MonotonicTime next_extension_;  // when extend_log may be asked for again
  std::string rewrite_problem_;
};

}  // namespace keelson::native
