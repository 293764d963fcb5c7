#include "backends/transfer/backup/format/snapshot_download.h"

#include <memory>

#include "api/base/bytes.h"
#include "api/base/status.h"

namespace keelson::backup {

std::string hex_digest(base::Sha256& digest) {
  const auto sum = digest.finish();
  return base::hex_bytes({sum.data(), sum.size()});
}

absl::Status download_snapshot(objects::ObjectStore& objects, const std::string& path,
                               const Manifest& manifest, base::Digests& digests,
                               absl::FunctionRef<absl::Status(std::string_view)> take) {
  const std::unique_ptr<base::Sha256> digest = digests.sha256();
  uint64_t size = 0;
  const absl::Status status = objects.read(path, [&](std::string_view chunk) {
    size += chunk.size();
    digest->update(chunk);
    return take(chunk);
  });
  if (absl::IsNotFound(status) && size == 0) return missing_file(path);
  KEELSON_RETURN_IF_ERROR(status);
  KEELSON_RETURN_IF_ERROR(check_size(path, size, manifest));
  if (hex_digest(*digest) == manifest.sha256) return absl::OkStatus();
  return damaged_file(path, "its SHA-256 differs from the one in its manifest");
}

absl::StatusOr<Manifest> check_snapshot(objects::ObjectStore& objects, const std::string& timeline,
                                        const FullEntry& full, base::Digests& digests) {
  KEELSON_ASSIGN_OR_RETURN(Manifest manifest, check_manifest(objects, timeline, full));
  KEELSON_RETURN_IF_ERROR(download_snapshot(objects, full.name.snapshot_path(timeline), manifest,
                                            digests,
                                            [](std::string_view) { return absl::OkStatus(); }));
  return manifest;
}

}  // namespace keelson::backup
