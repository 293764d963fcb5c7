// The backups of a timeline with the encryption keys that they need, for `keelson backup list`.
#pragma once

#include <string>
#include <vector>

#include "backends/transfer/backup/format/catalog.h"

namespace keelson::backup {

struct Inventory {
  struct Full {
    FullEntry entry;
    NeededKeys keys;
  };
  struct Range {
    RestoreRange range;
    NeededKeys keys;  // for all of its points together
  };
  std::vector<Full> fulls;
  std::vector<Range> ranges;
  std::vector<std::string> problems;  // the damaged or missing files that were noticed
};

// Reads the manifests, and one segment for each keyring. Needs no keys. Blocks; thread-safe.
absl::StatusOr<Inventory> take_inventory(objects::ObjectStore& objects, const Timeline& timeline);

}  // namespace keelson::backup
