#include "backends/transfer/backup/restore/backup_reader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/storage/crypt/envelope/encrypted_snapshot.h"
#include "backends/transfer/backup/format/snapshot_download.h"

namespace keelson::backup {

std::string describe(const NeededKeys& keys) {
  return absl::StrJoin(keys, "; ", [](std::string* out, const auto& alternatives) {
    out->append(absl::StrJoin(alternatives, " or "));
  });
}

absl::StatusOr<std::unique_ptr<native::CheckpointFile>> BackupReader::fetch_full(
    const std::string& timeline, const FullName& name, const Manifest& manifest) {
  const std::string path = name.snapshot_path(timeline);
  const auto temp_error = [](const base::IoError& error) {
    if (error.ok()) return absl::OkStatus();
    return absl::FailedPreconditionError("cannot keep a temporary copy of the snapshot: " +
                                         error.text() + "; set TMPDIR to another directory");
  };
  const std::string temp = options_.temp_dir + "/keelson-" + base::hex16(parts_.random.next());
  std::unique_ptr<base::File> file;
  KEELSON_RETURN_IF_ERROR(
      temp_error(parts_.files.open(temp, base::OpenMode::kCreateNew, 0600, file)));
  migrate::warn_if_not_removed(parts_, parts_.files.remove(temp));
  const std::string what =
      "downloading the full backup of revision " + std::to_string(name.revision);
  uint64_t size = 0;
  KEELSON_RETURN_IF_ERROR(
      download_snapshot(objects_, path, manifest, parts_.digests, [&](std::string_view chunk) {
        options_.progress(what, size, manifest.size);
        return temp_error(file->write_at(std::exchange(size, size + chunk.size()), chunk));
      }));
  auto snapshot = native::CheckpointFile::open(std::move(file));
  if (!snapshot.ok()) return base::with_context(path, snapshot.status());
  return snapshot;
}

absl::Status BackupReader::for_each_segment(const std::string& timeline,
                                            std::span<const SegmentName> names,
                                            SegmentVisitor visit) {
  // Most segments are small, so the time goes into round trips.
  constexpr size_t kParallelDownloads = 8;
  for (size_t first = 0; first < names.size(); first += kParallelDownloads) {
    options_.progress("reading " + std::to_string(names.size()) + " files of changes", first,
                      names.size());
    std::vector<absl::StatusOr<Segment>> segments(
        std::min(kParallelDownloads, names.size() - first));
    std::vector<std::unique_ptr<base::Thread>> threads;
    for (size_t i = 0; i < segments.size(); ++i) {
      threads.push_back(parts_.threads.start("download", [&, i] {
        segments[i] = Segment::read(objects_, timeline, names[first + i]);
      }));
    }
    threads.clear();
    for (size_t i = 0; i < segments.size(); ++i)
      KEELSON_RETURN_IF_ERROR(visit(names[first + i], segments[i]));
  }
  return absl::OkStatus();
}

BackupReader::KeysOrError BackupReader::keys_of(native::CheckpointFile& snapshot,
                                                const std::string& path) {
  crypt::Keyring keyring;
  if (snapshot.sealed())
    KEELSON_RETURN_IF_ERROR(base::with_context(path, crypt::read_keyring(snapshot, keyring)));
  return unwrap(keyring, path);
}

absl::StatusOr<crypt::Keyring> keyring_of(const Segment& segment) {
  crypt::Keyring out;
  const SegmentHeader& header = segment.header();
  if (header.keyring.empty() || crypt::decode(header.keyring, out)) return out;
  return damaged_file(header.path, "its keyring is invalid");
}

BackupReader::KeysOrError BackupReader::keys_of(const Segment& segment) {
  KEELSON_ASSIGN_OR_RETURN(const crypt::Keyring keyring, keyring_of(segment));
  return unwrap(keyring, segment.header().path);
}

BackupReader::KeysOrError BackupReader::unwrap(const crypt::Keyring& keyring,
                                               const std::string& path) {
  if (keyring.seeds.empty()) return std::make_shared<const crypt::Keys>();
  std::shared_ptr<const crypt::Keys>& keys = keys_[crypt::encode(keyring)];
  if (keys != nullptr) return keys;
  const std::string needs = path + " is encrypted and needs " + describe(needed_keys(keyring));
  if (!has_keys()) return absl::FailedPreconditionError(needs + "; pass --encryption-config");
  crypt::MemoryKeyringStore store(keyring);
  crypt::KeyManager& manager = *key_managers_.emplace_back(
      std::make_unique<crypt::KeyManager>(options_.encryption, migrate::key_manager_deps(parts_)));
  if (const absl::Status status = manager.open_read_only(store); !status.ok())
    return absl::FailedPreconditionError(needs + ": " + base::error_text(status));
  return keys = manager.keys();
}

}  // namespace keelson::backup
