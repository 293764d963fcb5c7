// Gives the store the state in a database file: decrypted, and checked against the file's checksum.
// The keys are read in one pass, on several threads, and most values are left on disk.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/native/database/database.h"
#include "backends/native/options.h"
#include "backends/storage/bbolt/bucket_scan.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"

namespace keelson::native {

// All outlive the loader.
struct LoadParts {
  const NativeOptions& options;
  const NativeParts& system;
  const std::string& path;  // for messages
  Database& database;       // gets the file, if the store takes key_records()
};

// One thread.
class DatabaseLoader final : public backends::CheckpointReader {
 public:
  DatabaseLoader(CheckpointFile& file, std::shared_ptr<const crypt::Keys> keys, LoadParts parts);

  Index index() const override { return file_.index(); }
  Term term() const override { return file_.term(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override;
  bool key_records(int64_t memory_bytes, const backends::RecordVisitor& visit) override;
  absl::Status failure() const override;
  absl::Status verify() override;

 private:
  // The rows of one piece of the scan.
  struct Piece {
    absl::Status status;
    std::vector<model::RecordRef> records;
    std::vector<values::RowPlace> places;
    std::vector<bbolt::Child> leaves;
  };
  // What the pieces add up to so far.
  struct Progress {
    size_t pieces = 0, rows = 0;
    std::vector<bbolt::Child> leaves;
    std::optional<model::RowId> last;
    base::MonotonicTime started, logged;
  };

  void check_sum();
  Piece read_piece(const bbolt::BucketScan& scan, size_t number, std::string& scratch) const;
  bool deliver(Piece& piece, const backends::RecordVisitor& visit);
  void log_progress(size_t of_pieces);
  void attach();

  CheckpointFile& file_;
  const std::shared_ptr<const crypt::Keys> keys_;
  const LoadParts parts_;
  const bool decrypts_;
  crypt::DecryptingReader decrypting_;
  size_t cached_from_ = 0;  // values from this piece on stay in memory
  Progress progress_;
  bool verified_ = false;
  absl::Status corruption_, status_;  // a checksum mismatch explains any other error
};

}  // namespace keelson::native
