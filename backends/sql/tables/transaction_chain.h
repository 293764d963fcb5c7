// Splits a long write into transactions of bounded size, since engines limit that size and hold
// locks until the commit.
//
// Each transaction holds Session::lock(). Another writer can take the lock in between, and a
// failover can undo a commit. So each transaction leaves a unique token in etcd_rows, and the next
// one fails unless it finds that token.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/sql/driver/session.h"

namespace keelson::sql {

// Added to the size of each row that is written or deleted, so that bytes also bound rows.
inline constexpr int64_t kRowOverhead = 256;
inline constexpr int64_t kMaxTransactionBytes = int64_t{32} << 20;

// The session's thread.
class TransactionChain {
 public:
  struct Options {
    int64_t owner = 0;  // unique to this process
    int64_t max_bytes = kMaxTransactionBytes;
    // Each may be empty. An error ends the chain.
    std::function<absl::Status()> before_commit = nullptr;  // of all but the last transaction
    std::function<absl::Status()> between = nullptr;        // outside a transaction
    std::function<absl::Status()> after_begin = nullptr;    // of all but the first
  };
  // REQUIRES: `session` is in a transaction that holds the lock.
  TransactionChain(Session& session, Options options);

  // Whether `bytes` fit in the open transaction.
  bool fits(int64_t bytes) const { return bytes_ + bytes <= options_.max_bytes; }
  // Call it before writing or deleting `bytes`. Unless they fit or come first, it commits and
  // begins the next transaction. kConflict: another writer has taken over.
  absl::Status reserve(int64_t bytes);
  // Whether a transaction has been committed.
  bool split() const { return commits_ > 0; }
  // Removes the token, in the open transaction, which the caller then commits.
  absl::Status end();

  // The token of an unfinished chain, or "". If it stays the same while the lock is free, its
  // writer is gone or paused.
  static absl::StatusOr<std::string> read_token(Session& session);
  static bool is_owner(const std::string& token, int64_t owner);

  static constexpr std::string_view kBucket = "writer";

 private:
  Session& session_;
  const Options options_;
  int64_t bytes_ = 0;
  int64_t commits_ = 0;
};

}  // namespace keelson::sql
