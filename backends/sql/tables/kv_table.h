// Writes to the table kv, in portions of bounded size. The functions require an open transaction.
#pragma once

#include <cstdint>
#include <span>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "backends/contract/checkpoint.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/tables/key_row.h"
#include "backends/sql/tables/transaction_chain.h"
#include "backends/storage/crypt/keys/keys.h"

namespace keelson::sql {

// Inserts the rows of etcd's key bucket that `walk` visits. If `keys` encrypt anything, the table
// must have the column `seed`.
absl::Status insert_key_rows(Session& session, TransactionChain& chain, const crypt::Keys& keys,
                             absl::FunctionRef<void(const backends::RowVisitor&)> walk);

// Offers the rows after the revision `after` up to `last` to `select`, in order. Visits those that
// it selects, in order, with the size that deleting them adds to a transaction. The database reads
// only their values. `visit` may use the session.
absl::Status scan_key_rows(
    Session& session, Revision after, Revision last,
    absl::FunctionRef<bool(const RowRevision& row)> select,
    absl::FunctionRef<absl::Status(const RowRevision& row, int64_t bytes)> visit);

absl::Status delete_key_rows(Session& session, std::span<const RowRevision> rows);
absl::Status delete_key_rows_after(Session& session, TransactionChain& chain, Revision revision);

}  // namespace keelson::sql
