#include "backends/storage/crypt/envelope/encrypted_snapshot.h"

#include <string>

namespace keelson::crypt {

using backends::Bucket;

absl::Status read_keyring(backends::CheckpointReader& rows, Keyring& out) {
  bool found = false, valid = false;
  rows.rows(Bucket::kMeta, [&](std::string_view key, std::string_view value) {
    found = key == kKeyringRow;
    if (found) valid = decode(value, out);
    return !found;
  });
  if (!found) {
    return absl::NotFoundError(
        "the file is encrypted but has no keyring: read the data directory that it came from "
        "instead, as native:DIR");
  }
  if (valid) return absl::OkStatus();
  return absl::DataLossError("row " + std::string(kKeyringRow) + " does not hold a valid keyring");
}

}  // namespace keelson::crypt
