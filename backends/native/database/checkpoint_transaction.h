// One transaction that brings a database file to the state of a checkpoint, in steps. Until the
// last, readers see the file as it was. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "backends/native/database/database_file.h"
#include "backends/native/database/step_result.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"

namespace keelson::native {

class CheckpointTransaction {
 public:
  // All outlive it. `out` is the file itself, paced. Nothing else may change the file meanwhile,
  // and one whose transaction is left unfinished must be discarded. REQUIRES: file.can_append().
  CheckpointTransaction(DatabaseFile& file, const backends::CheckpointSource& source,
                        std::shared_ptr<const crypt::Keys> keys, PacedFile& out);

  // Writes whole revisions of about `max_bytes`. After kDone the state is durable. After a failure
  // or kNeedsRewrite the file has its earlier state, unless a sync has failed.
  // `log_crc` is as in bbolt::Stamp. REQUIRES: all earlier steps gave kMore.
  StepResult step(uint64_t max_bytes, uint32_t log_crc);
  // Writes and syncs what the steps so far have buffered. kMore, or a failure as from step().
  // REQUIRES: the last step gave kMore.
  StepResult sync_written();

 private:
  absl::Status begin();
  absl::Status add_keys(uint64_t max_bytes, bool& more);
  absl::Status add_small_buckets();
  StepResult abort(StepResult result);
  void note_contents();
  const backends::CheckpointSource& stored() const {
    return keys_->encrypts() ? encrypted_ : source_;
  }

  DatabaseFile& file_;
  const backends::CheckpointSource& source_;
  const std::shared_ptr<const crypt::Keys> keys_;
  PacedFile& out_;
  const crypt::Keyring keyring_;
  const crypt::EncryptingSource encrypted_;
  const bool first_;  // the file is empty
  const size_t rows_before_;
  Revision written_;  // the rows up to here are in the file or the transaction
  std::string finished_compaction_;
  std::optional<bbolt::Transaction> transaction_;
};

}  // namespace keelson::native
