// The state as the tables have it: what a process begins with.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "backends/contract/checkpoint.h"
#include "backends/sql/batch.h"
#include "backends/sql/key_row.h"
#include "backends/sql/session.h"
#include "backends/storage/crypt/keys/keys.h"
#include "backends/storage/crypt/keys/scan_result.h"

namespace keelson::sql {

// The header of the checkpoint tables.
struct CheckpointHeader {
  Position at;                 // the last batch that is wholly in
  uint64_t applied_index = 0;  // the last entry that is in, at or behind the end of that batch
  Revision revision = 0;       // rows up to this revision are in the table kv
  Revision finished_compact = -1;
};
// An error too where there is none.
SqlError read_header(const Database& database, Session& session, CheckpointHeader& out);

// Whether the other tables hold what the header says. They do after every step; but a dump may be
// read back table by table, and whoever takes its beginning for the whole removes the rest from the
// tables later on. A dump makes the primary keys last; where they were there before, the rows'
// last revision tells: it is that of the checkpoint. Only etcd before 3.5.16, whose stores may have
// been moved here, took a removal at the revision of a compaction along. REQUIRES: the transaction
// that the header was read in.
SqlError check_whole(const Database& database, Session& session, const CheckpointHeader& header);

// Rows out of one snapshot, decrypted where they are encrypted. REQUIRES: `session` is in a
// transaction that sees one state.
class Loader final : public backends::CheckpointReader {
 public:
  Loader(const Database& database, Session& session, const CheckpointHeader& header,
         std::shared_ptr<const crypt::Keys> keys = std::make_shared<crypt::Keys>())
      : database_(database), session_(session), header_(header), keys_(std::move(keys)) {}

  Index index() const override { return Index(header_.applied_index); }
  Term term() const override { return kTerm; }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override;
  absl::Status failure() const override { return failure_; }
  // Counts what rows() gives of the bucket `key`, instead of rejecting plaintext there.
  void count_into(crypt::ScanResult* scan_result) { scan_result_ = scan_result; }
  // Called after every few megabytes of the bucket `key`, with the last revision that was read.
  using ProgressFn = std::function<void(const backends::RowTotals& read, Revision revision)>;
  void on_progress(ProgressFn progress) { progress_ = std::move(progress); }

 private:
  // Keeps the first error. Returns whether there has been none.
  bool check(const SqlError& error);
  void key_rows(const backends::RowVisitor& visit);
  SqlError cut(const RowRevision& after, std::vector<int64_t>& portions);
  std::string_view open(const Row& row);

  const Database& database_;
  Session& session_;
  const CheckpointHeader header_;
  const std::shared_ptr<const crypt::Keys> keys_;
  crypt::ScanResult* scan_result_ = nullptr;
  ProgressFn progress_;
  bool encrypted_ = false;  // the tables may hold encrypted values
  std::string decrypted_;
  absl::Status failure_;
};

}  // namespace keelson::sql
