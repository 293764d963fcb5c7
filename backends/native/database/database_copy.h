// A new database file while it is written under its temporary name: first a pinned state, and then,
// in rounds, what was applied meanwhile. The pin keeps those rows too. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "backends/native/database/checkpoint_transaction.h"

namespace keelson::native {

class DatabaseCopy {
 public:
  using Source = std::unique_ptr<backends::CheckpointSource>;

  // `file` is empty. `clock` outlives it.
  DatabaseCopy(std::unique_ptr<DatabaseFile> file, Source pinned,
               std::shared_ptr<const crypt::Keys> keys, std::optional<RoomToLeave> room,
               const base::Clock& clock);

  // Writes about `max_bytes`. kDone: the round is over, and the file durably has source(). Once
  // little is missing, a round takes one step, so that the old file cannot get ahead again.
  // REQUIRES: !between_rounds().
  StepResult step(uint64_t max_bytes, uint32_t log_crc);
  bool between_rounds() const { return !transaction_.has_value(); }
  // Begins a round. REQUIRES: between_rounds().
  void catch_up_with(Source newer);

  const backends::CheckpointSource& source() const { return newest_ ? *newest_ : *pinned_; }
  base::Duration longest_sync() const { return paced_.longest_sync(); }
  // Only the destructor may follow.
  std::unique_ptr<DatabaseFile> release() { return std::move(file_); }

 private:
  std::unique_ptr<DatabaseFile> file_;
  const Source pinned_;
  Source newest_;
  const std::shared_ptr<const crypt::Keys> keys_;
  PacedFile paced_;
  std::optional<CheckpointTransaction> transaction_;
  int round_ = 0;
  uint64_t size_ = 0;  // after the last round
  bool last_round_ = false;
};

}  // namespace keelson::native
