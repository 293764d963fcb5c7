// Downloads, checks and decrypts the files of a backup. It writes nothing to the destination, calls
// only Decrypt on KMS plugins, and keeps decrypted data in memory only. One thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/transfer/backup/format/catalog.h"
#include "backends/transfer/backup/format/segment.h"
#include "backends/transfer/migrate/parts.h"

namespace keelson::backup {

// `done` of `total` units, bytes or files, of the step `what`. Called often; must be quick.
using ProgressFn = std::function<void(const std::string& what, uint64_t done, uint64_t total)>;

struct ReaderOptions {
  crypt::KeyManagerOptions encryption;  // needed only for encrypted backups
  std::string temp_dir = "/tmp";        // for one snapshot at a time, as it is stored
  ProgressFn progress = [](const std::string&, uint64_t, uint64_t) {};
};

// Errors are those of documents.h, and name the file.
class BackupReader {
 public:
  // `objects` must outlive it.
  BackupReader(objects::ObjectStore& objects, const migrate::Parts& parts, ReaderOptions options)
      : objects_(objects), parts_(parts), options_(std::move(options)) {}

  objects::ObjectStore& objects() { return objects_; }
  bool has_keys() const { return !options_.encryption.file.empty(); }

  // The snapshot, in a temporary file that has no name.
  absl::StatusOr<std::unique_ptr<native::CheckpointFile>> fetch_full(const std::string& timeline,
                                                                     const FullName& name,
                                                                     const Manifest& manifest);
  // Calls `visit` with each segment or its error, in order, until it fails. Downloads several at
  // a time.
  using SegmentVisitor =
      absl::FunctionRef<absl::Status(const SegmentName&, absl::StatusOr<Segment>&)>;
  absl::Status for_each_segment(const std::string& timeline, std::span<const SegmentName> names,
                                SegmentVisitor visit);

  // The keys that decrypt a file. FailedPrecondition if the configuration lacks one.
  using KeysOrError = absl::StatusOr<std::shared_ptr<const crypt::Keys>>;
  KeysOrError keys_of(native::CheckpointFile& snapshot, const std::string& path);
  KeysOrError keys_of(const Segment& segment);

 private:
  KeysOrError unwrap(const crypt::Keyring& keyring, const std::string& path);

  objects::ObjectStore& objects_;
  const migrate::Parts parts_;
  const ReaderOptions options_;
  std::map<std::string, std::shared_ptr<const crypt::Keys>> keys_;  // by encoded keyring
  // Kept, because destroying one shuts down the KMS connection that the next keyring needs.
  std::vector<std::unique_ptr<crypt::KeyManager>> key_managers_;
};

// Empty if the segment is not encrypted.
absl::StatusOr<crypt::Keyring> keyring_of(const Segment& segment);

// "a or b; c", or "" if no key is needed.
std::string describe(const NeededKeys& keys);

}  // namespace keelson::backup
