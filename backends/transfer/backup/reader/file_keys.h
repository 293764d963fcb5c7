// The keys that decrypt backups and snapshots, each of which carries its own keyring. Calls only
// Decrypt on KMS plugins. No object is thread-safe.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "backends/native/database/checkpoint_file.h"
#include "backends/storage/crypt/keys/key_manager.h"
#include "backends/transfer/backup/format/documents.h"
#include "backends/transfer/backup/format/segment.h"

namespace keelson::backup {

using KeysOrError = absl::StatusOr<std::shared_ptr<const crypt::Keys>>;
// Decrypts the seeds of a keyring from the file `path`. FailedPrecondition if a key is lacking.
using Unwrap = std::function<KeysOrError(const crypt::Keyring& keyring, const std::string& path)>;

// An Unwrap that reads the configuration in `options`, and remembers its results.
Unwrap unwrap_with_configuration(crypt::KeyManagerOptions options,
                                 const crypt::KeyManagerDeps& deps);

// Empty if the file is not encrypted.
absl::StatusOr<crypt::Keyring> keyring_of(const Segment& segment);
absl::StatusOr<crypt::Keyring> keyring_of(native::CheckpointFile& snapshot,
                                          const std::string& path);

// "a or b; c", or "" if no key is needed.
std::string describe(const NeededKeys& keys);

// Decrypts single rows of one file, and needs only the keys of those.
class RowDecrypter {
 public:
  // `unwrap` must outlive it.
  RowDecrypter(const Unwrap& unwrap, crypt::Keyring keyring, std::string path)
      : unwrap_(unwrap), keyring_(std::move(keyring)), path_(std::move(path)) {}

  // Whether the store encrypted the values of this row's key.
  bool is_confidential(std::string_view key, std::string_view row) const;
  // A row of the bucket `key` as plaintext, valid until the next call. Fails like Unwrap, or with
  // DataLoss.
  absl::StatusOr<std::string_view> decrypt(std::string_view key, std::string_view row_key,
                                           std::string_view row);

 private:
  crypt::SeedId seed_for(std::string_view key, std::string_view row) const;

  const Unwrap& unwrap_;
  const crypt::Keyring keyring_;
  const std::string path_;
  std::map<crypt::SeedId, KeysOrError> keys_;
  std::string buffer_;
};

using KeyFilter = std::function<bool(std::string_view key)>;

// A file without the rows of other keys, and without those after a revision, decrypted.
class SelectedRows final : public backends::CheckpointReader {
 public:
  // `file` and `filter` must outlive it.
  SelectedRows(backends::CheckpointReader& file, RowDecrypter decrypter, const KeyFilter& filter,
               Revision last = INT64_MAX)
      : file_(file), decrypter_(std::move(decrypter)), filter_(filter), last_(last) {}

  Index index() const override { return file_.index(); }
  Term term() const override { return file_.term(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override;
  absl::Status failure() const override { return failure_.ok() ? file_.failure() : failure_; }

 private:
  backends::CheckpointReader& file_;
  RowDecrypter decrypter_;
  const KeyFilter& filter_;
  const Revision last_;
  absl::Status failure_;
};

}  // namespace keelson::backup
