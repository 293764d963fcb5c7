// One checkpoint while it is added to the database file, at once or in pieces. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "backends/native/database/checkpoint_transaction.h"

namespace keelson::native {

class CheckpointAppend {
 public:
  // The references outlive it. `log_crc` is as in bbolt::Stamp. REQUIRES: file.can_append().
  CheckpointAppend(DatabaseFile& file, const backends::CheckpointSource& source,
                   std::shared_ptr<const crypt::Keys> keys, PacedFile& out, uint32_t log_crc);

  // Writes and syncs about `piece_bytes`, or with none all the rest. kPauses: there is more, and
  // the file must not be left like this. Otherwise as CheckpointTransaction::step().
  StepResult step(std::optional<uint64_t> piece_bytes);

 private:
  StepResult append_without_compacted_values();

  DatabaseFile& file_;
  const backends::CheckpointSource& source_;
  const std::shared_ptr<const crypt::Keys> keys_;
  PacedFile& out_;
  const uint32_t log_crc_;
  const Revision saved_before_;
  CheckpointTransaction transaction_;
};

}  // namespace keelson::native
