// Reads the snapshot of a full backup in bounded memory. Blocks; thread-safe.
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/base/digest.h"
#include "backends/transfer/backup/format/catalog.h"
#include "backends/transfer/objects/object_store.h"

namespace keelson::backup {

// Passes the snapshot to `take`, and compares it with the manifest afterwards. Fails like the
// readers in documents.h, or with the error of `take`.
absl::Status download_snapshot(objects::ObjectStore& objects, const std::string& path,
                               const Manifest& manifest, base::Digests& digests,
                               absl::FunctionRef<absl::Status(std::string_view)> take);

// Like check_manifest(), but also reads the snapshot and compares it.
absl::StatusOr<Manifest> check_snapshot(objects::ObjectStore& objects, const std::string& timeline,
                                        const FullEntry& full, base::Digests& digests);

// Finishes `digest`.
std::string hex_digest(base::Sha256& digest);

}  // namespace keelson::backup
