// Reads the state in the checkpoint tables, decrypting its values.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/contract/checkpoint.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/tables/batch.h"
#include "backends/sql/tables/bucket_rows.h"
#include "backends/sql/tables/checkpoint_header.h"
#include "backends/sql/tables/journal.h"
#include "backends/sql/tables/key_row.h"
#include "backends/storage/crypt/keys/keys.h"
#include "backends/storage/crypt/keys/scan_result.h"

namespace keelson::sql {

// The session's thread. REQUIRES: while it lives, the session is in a transaction in which the
// tables do not change.
class Loader final : public backends::CheckpointReader {
 public:
  // Fails if the tables lack something that the header promises, as while a dump is restored table
  // by table. An instance that loaded them would later delete the rest.
  static absl::StatusOr<std::unique_ptr<Loader>> open(
      Session& session, std::shared_ptr<const crypt::Keys> keys = std::make_shared<crypt::Keys>());

  const CheckpointHeader& header() const { return header_; }
  const RowMap& meta() const { return meta_; }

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
  Loader(Session& session, std::shared_ptr<const crypt::Keys> keys)
      : session_(session), keys_(std::move(keys)) {}
  absl::Status check_complete();
  absl::StatusOr<RowMap> read_small_bucket(backends::Bucket bucket);
  absl::Status read_key_rows(const backends::RowVisitor& visit);
  absl::StatusOr<std::vector<int64_t>> plan_reads(const RowRevision& after, Revision last);
  std::string_view decrypt(const Row& row);

  Session& session_;
  const std::shared_ptr<const crypt::Keys> keys_;
  CheckpointHeader header_;
  Journal journal_;  // of CheckpointPhase::kApplying
  RowMap meta_;
  crypt::ScanResult* scan_result_ = nullptr;
  ProgressFn progress_;
  int64_t rows_per_plan_ = 100;  // adapts to their size
  bool encrypted_ = false;       // kv has the column `seed`
  std::string decrypted_;
  absl::Status failure_;
};

}  // namespace keelson::sql
