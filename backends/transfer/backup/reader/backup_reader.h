// Downloads, checks and decrypts the files of a backup. It writes nothing to the destination, calls
// only Decrypt on KMS plugins, and keeps decrypted data in memory only. One thread.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>

#include "absl/functional/function_ref.h"
#include "api/base/runtime.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/transfer/backup/format/catalog.h"
#include "backends/transfer/backup/format/segment.h"
#include "backends/transfer/backup/reader/file_keys.h"

namespace keelson::backup {

// `done` of `total` units, bytes or files, of the step `what`. Called often; must be quick.
using ProgressFn = std::function<void(const std::string& what, uint64_t done, uint64_t total)>;

struct ReaderOptions {
  crypt::KeyManagerOptions encryption;  // needed only for encrypted backups
  crypt::KmsConnection* kms = nullptr;  // needed only if that names a KMS plugin
  std::string temp_dir = "/tmp";        // for one snapshot at a time, as it is stored
  ProgressFn progress = [](const std::string&, uint64_t, uint64_t) {};
  size_t parallel_downloads = 8;  // most segments are small, so the time goes into round trips
  Unwrap unwrap = nullptr;        // replaces `encryption`
  bool keeps_snapshot = false;    // until another is fetched, for a caller that reads it again
};

// Errors are those of documents.h, and name the file.
class BackupReader {
 public:
  // `objects` must outlive it.
  BackupReader(objects::ObjectStore& objects, const base::Runtime& runtime, ReaderOptions options);

  objects::ObjectStore& objects() { return objects_; }
  bool has_keys() const { return !options_.encryption.file.empty(); }

  // The snapshot, in a temporary file that has no name.
  absl::StatusOr<std::shared_ptr<native::CheckpointFile>> fetch_full(const std::string& timeline,
                                                                     const FullName& name,
                                                                     const Manifest& manifest);
  // Calls `visit` with each segment or its error, in order, until it fails. Downloads several at
  // a time.
  using SegmentVisitor =
      absl::FunctionRef<absl::Status(const SegmentName&, absl::StatusOr<Segment>&)>;
  absl::Status for_each_segment(const std::string& timeline, std::span<const SegmentName> names,
                                SegmentVisitor visit);

  // The keys that decrypt a file. FailedPrecondition if the configuration lacks one.
  KeysOrError keys_of(native::CheckpointFile& snapshot, const std::string& path);
  KeysOrError keys_of(const Segment& segment);
  // For a RowDecrypter.
  const Unwrap& unwrap() const { return unwrap_; }

 private:
  objects::ObjectStore& objects_;
  const base::Runtime runtime_;
  const ReaderOptions options_;
  const Unwrap unwrap_;
  std::string kept_path_;
  std::shared_ptr<native::CheckpointFile> kept_snapshot_;  // see ReaderOptions::keeps_snapshot
};

}  // namespace keelson::backup
