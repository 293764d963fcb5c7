// The committed entries that the store has not been given while its state is being repaired. Only
// their terms stay in memory; they are read back from the WAL. Log thread only.
#pragma once

#include <utility>

#include "absl/status/status.h"
#include "backends/contract/log.h"
#include "backends/native/entries/log_encryption.h"
#include "backends/native/entries/log_members.h"
#include "raft/wal/entry_reader.h"

namespace keelson::native {

class WithheldEntries {
 public:
  // `members` is the membership as of `delivered`. `encryption` outlives it.
  WithheldEntries(wal::EntryReader wal, const LogEncryption& encryption, const LogMembers& members,
                  Index delivered)
      : wal_(std::move(wal)),
        encryption_(encryption),
        members_(members),
        delivered_(delivered),
        committed_(delivered) {}

  Index delivered() const { return delivered_; }
  Index committed() const { return committed_; }
  void add(const core::Entry& entry);
  // The store has got the state at `index`. Its membership goes into members().
  void skip_to(Index index) { delivered_ = index; }
  LogMembers& members() { return members_; }
  // Delivers the next few megabytes. REQUIRES: delivered() < committed().
  absl::Status deliver_some(backends::LogListener& listener);

 private:
  wal::EntryReader wal_;
  const LogEncryption& encryption_;
  LogMembers members_;
  Index delivered_, committed_;
};

}  // namespace keelson::native
