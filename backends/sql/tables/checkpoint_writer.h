// Advances the checkpoint tables to a newer state, by writing the difference: new rows of kv, the
// removal of compacted ones, and the changes of the small buckets.
//
// That usually takes one transaction. A larger checkpoint first stages its new rows and a journal
// of its other changes, then moves the header, and then applies the journal. After any commit the
// tables hold the old state or the new one, and any instance can clean up after an interruption.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "backends/contract/checkpoint.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/tables/checkpoint_header.h"
#include "backends/sql/tables/transaction_chain.h"
#include "backends/storage/crypt/keys/keys.h"

namespace keelson::sql {

enum class CheckpointResult : uint8_t {
  kSaved,
  kNotNeeded,     // the tables are at or after the state, or another instance is writing them
  kRetry,         // another instance's checkpoint is unfinished; call again in a second or so
  kWrongHistory,  // the database does not have the history that the state comes from
};

struct CheckpointInput {
  const backends::CheckpointSource& source;
  // A position of this instance's log, at or after the state's last entry.
  const Position& position;
  // The write keys. If they encrypt anything, the schema must have kEncryptedVersion.
  const crypt::Keys& keys;
  int64_t max_transaction_bytes = kMaxTransactionBytes;
};

// One thread.
class CheckpointWriter {
 public:
  struct Options {
    int64_t instance = 0;
    std::function<absl::Status()> between_transactions = nullptr;
    bool sole_writer = false;  // so any unfinished checkpoint is abandoned
  };
  explicit CheckpointWriter(Options options) : options_(std::move(options)) {}

  // kStaleKeyring if the keys are outdated. REQUIRES: no open transaction.
  absl::StatusOr<CheckpointResult> save(Session& session, const CheckpointInput& input);

 private:
  absl::StatusOr<CheckpointResult> lock_and_save(Session& session, const CheckpointInput& input);
  absl::StatusOr<bool> is_abandoned(Session& session);
  absl::Status recover(Session& session, const CheckpointInput& input, CheckpointHeader header);
  absl::Status write(Session& session, const CheckpointInput& input, CheckpointHeader stored,
                     const CheckpointHeader& target);
  TransactionChain::Options chain_options(const CheckpointInput& input) const;

  const Options options_;
  std::string last_token_;  // of an unfinished checkpoint, at the previous call
};

}  // namespace keelson::sql
