// Adapters that encrypt a checkpoint's values as it is written, and decrypt them as it is read.
//
// A row of the bucket `key` is etcd's mvccpb.KeyValue. In an encrypted row, field 20001 holds the
// envelope and replaces the value, field 5. While encryption is enabled, the bucket `meta` has the
// storage version 99.0.0, which etcd rejects. It also holds the keyring, so that a copy of the file
// can be restored with only the configuration.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "backends/contract/checkpoint.h"
#include "backends/storage/crypt/keys/keys.h"
#include "backends/storage/crypt/keys/scan_result.h"

namespace keelson::crypt {

// Replaces etcd's storage version.
inline constexpr std::string_view kEncryptedStorageVersion = "99.0.0";
// A row of the bucket `meta`: an encoded keyring.
inline constexpr std::string_view kKeyringRow = "keelsonSeeds";

// `source` must outlive this object.
class EncryptingSource final : public backends::CheckpointSource {
 public:
  EncryptingSource(const backends::CheckpointSource& source, std::shared_ptr<const Keys> keys)
      : source_(source), keys_(std::move(keys)), keyring_(encode(keys_->portable_keyring())) {}
  // REQUIRES: `keyring` has the seeds that `keys` write with.
  EncryptingSource(const backends::CheckpointSource& source, std::shared_ptr<const Keys> keys,
                   const Keyring& keyring)
      : source_(source), keys_(std::move(keys)), keyring_(encode(keyring)) {}

  Index index() const override { return source_.index(); }
  Term term() const override { return source_.term(); }
  Revision revision() const override { return source_.revision(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override;
  void key_rows_after(Revision after, const backends::RowVisitor& visit) const override;
  Revision compacted() const override { return source_.compacted(); }
  Revision removed_through() const override { return source_.removed_through(); }
  void key_row_sizes(const backends::RowVisitor& visit) const override {
    source_.key_row_sizes(encrypting(visit));
  }
  backends::RowTotals key_totals() const override { return source_.key_totals(); }
  absl::Status failure() const override { return source_.failure(); }

 private:
  backends::RowVisitor encrypting(const backends::RowVisitor& visit) const;

  const backends::CheckpointSource& source_;
  const std::shared_ptr<const Keys> keys_;
  const std::string keyring_;
};

// Returns a row of the bucket `key` as plaintext, which is `row` itself or a view of `buffer`.
// DataLoss if it cannot be decrypted, or is plaintext that `keys` do not admit. Thread-safe.
absl::StatusOr<std::string_view> decrypt_key_row(const Keys& keys, std::string_view row_key,
                                                 std::string_view row, std::string& buffer);

// The seed that encrypts the row's value; SeedId() if it is plaintext.
SeedId seed_of_key_row(std::string_view row);

// `reader` must outlive this object.
class DecryptingReader final : public backends::CheckpointReader {
 public:
  DecryptingReader(backends::CheckpointReader& reader, std::shared_ptr<const Keys> keys)
      : reader_(reader), keys_(std::move(keys)) {}

  Index index() const override { return reader_.index(); }
  Term term() const override { return reader_.term(); }
  // Stops at a value that cannot be decrypted, or at plaintext that Keys does not admit. failure()
  // then returns DataLoss.
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override;
  absl::Status failure() const override { return status_.ok() ? reader_.failure() : status_; }
  // Counts the bucket `key` instead of rejecting plaintext in it. `scan_result` must outlive the
  // reader.
  void count_into(ScanResult* scan_result) { scan_result_ = scan_result; }

 private:
  backends::CheckpointReader& reader_;
  const std::shared_ptr<const Keys> keys_;
  ScanResult* scan_result_ = nullptr;
  std::string decrypted_;
  absl::Status status_;
};

}  // namespace keelson::crypt
