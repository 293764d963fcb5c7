// The changes of a checkpoint other than new rows of kv. If they do not fit in the transaction
// that moves the header, they are first stored in a bucket of etcd_rows, as a redo log.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/contract/checkpoint.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/tables/bucket_rows.h"
#include "backends/sql/tables/key_row.h"
#include "backends/sql/tables/transaction_chain.h"

namespace keelson::sql {

struct RowChange {
  std::string bucket, key;
  std::optional<std::string> value;  // none: the row is deleted
  bool is_new = false;               // known to be absent, so it can be inserted in bulk
};

// Not thread-safe. Methods with a chain require its open transaction.
class Journal {
 public:
  // REQUIRES: ascending. `bytes` as in scan_key_rows().
  void remove_key_row(const RowRevision& row, int64_t bytes);
  // Adds what turns `before` into `after`.
  void change_bucket(backends::Bucket bucket, const StoredBucket& before,
                     const StoredBucket& after);

  // What apply() adds to a transaction.
  int64_t bytes() const;
  // Makes the changes, and deletes each stored record together with its changes.
  absl::Status apply(Session& session, TransactionChain& chain) const;

  absl::Status store(Session& session, TransactionChain& chain);
  // DataLoss if a record is malformed.
  static absl::StatusOr<Journal> read(Session& session);
  // Deletes the stored records without applying them.
  absl::Status discard(Session& session, TransactionChain& chain) const;

  // For reading the tables as if the changes were made.
  std::vector<RowRevision> removed_key_rows() const;  // ascending
  void overlay(backends::Bucket bucket, StoredBucket& stored) const;

 private:
  struct Record {
    std::string key;  // in the journal's bucket; "" if it is not stored
    std::vector<RowRevision> removed;
    std::vector<RowChange> changes;
    int64_t bytes = 0;
  };

  Record& record_for(int64_t bytes);
  void change_rows(const std::string& bucket, const RowMap& before, const RowMap& after);
  static std::string encode(const Record& record);
  static bool decode(std::string_view bytes, Record& record);

  std::vector<Record> records_;
};

}  // namespace keelson::sql
