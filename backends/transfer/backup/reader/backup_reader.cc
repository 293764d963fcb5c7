#include "backends/transfer/backup/reader/backup_reader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/transfer/backup/format/snapshot_download.h"

namespace keelson::backup {

BackupReader::BackupReader(objects::ObjectStore& objects, const base::Runtime& runtime,
                           ReaderOptions options)
    : objects_(objects),
      runtime_(runtime),
      options_(std::move(options)),
      unwrap_(options_.unwrap
                  ? options_.unwrap
                  : unwrap_with_configuration(options_.encryption,
                                              {runtime.files, runtime.digests, runtime.clock,
                                               runtime.logger, runtime.metrics, options_.kms})) {}

absl::StatusOr<std::shared_ptr<native::CheckpointFile>> BackupReader::fetch_full(
    const std::string& timeline, const FullName& name, const Manifest& manifest) {
  const std::string path = name.snapshot_path(timeline);
  if (kept_snapshot_ != nullptr && kept_path_ == path) return kept_snapshot_;
  kept_snapshot_.reset();
  const auto temp_error = [](const absl::Status& error) {
    if (error.ok()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "cannot keep a temporary copy of the snapshot: " + base::error_text(error) +
        "; set TMPDIR to another directory");
  };
  const std::string temp = options_.temp_dir + "/keelson-" + base::hex16(runtime_.random.next());
  absl::StatusOr<std::unique_ptr<base::File>> created =
      runtime_.files.open(temp, base::OpenMode::kCreateNew, 0600);
  KEELSON_RETURN_IF_ERROR(temp_error(created.status()));
  std::unique_ptr<base::File> file = *std::move(created);
  KEELSON_RETURN_IF_ERROR(runtime_.files.remove(temp));
  const std::string what =
      "downloading the full backup of revision " + std::to_string(name.revision);
  uint64_t size = 0;
  KEELSON_RETURN_IF_ERROR(
      download_snapshot(objects_, path, manifest, runtime_.digests, [&](std::string_view chunk) {
        options_.progress(what, size, manifest.size);
        return temp_error(file->write_at(std::exchange(size, size + chunk.size()), chunk));
      }));
  auto snapshot = native::CheckpointFile::open(std::move(file));
  if (!snapshot.ok()) return base::with_context(path, snapshot.status());
  if (!options_.keeps_snapshot) return *std::move(snapshot);
  kept_path_ = path;
  kept_snapshot_ = *std::move(snapshot);
  return kept_snapshot_;
}

absl::Status BackupReader::for_each_segment(const std::string& timeline,
                                            std::span<const SegmentName> names,
                                            SegmentVisitor visit) {
  for (size_t first = 0; first < names.size(); first += options_.parallel_downloads) {
    options_.progress("reading " + std::to_string(names.size()) + " files of changes", first,
                      names.size());
    std::vector<absl::StatusOr<Segment>> segments(
        std::min(options_.parallel_downloads, names.size() - first));
    std::vector<std::unique_ptr<base::Thread>> threads;
    for (size_t i = 0; i < segments.size(); ++i) {
      threads.push_back(runtime_.threads.start("download", [&, i] {
        segments[i] = Segment::read(objects_, timeline, names[first + i]);
      }));
    }
    threads.clear();
    for (size_t i = 0; i < segments.size(); ++i)
      KEELSON_RETURN_IF_ERROR(visit(names[first + i], segments[i]));
  }
  return absl::OkStatus();
}

KeysOrError BackupReader::keys_of(native::CheckpointFile& snapshot, const std::string& path) {
  KEELSON_ASSIGN_OR_RETURN(const crypt::Keyring keyring, keyring_of(snapshot, path));
  return unwrap_(keyring, path);
}

KeysOrError BackupReader::keys_of(const Segment& segment) {
  KEELSON_ASSIGN_OR_RETURN(const crypt::Keyring keyring, keyring_of(segment));
  return unwrap_(keyring, segment.header().path);
}

}  // namespace keelson::backup
