// What a restore of selected keys checks in the running server before its first write. Blocks; one
// thread.
#pragma once

#include <string>
#include <vector>

#include "api/model/etcd_channel.h"
#include "backends/transfer/backup/restore/key_restore.h"

namespace keelson::backup {

// ResourceExhausted if a prefix quota would stop the restore halfway, as the server is now.
// PermissionDenied if the caller may not ask. `extra` makes room for `keys` where needed.
absl::Status check_quotas(const migrate::State& state, const std::vector<std::string>& keys,
                          const std::vector<ExtraKey>& extra, const KeyOptions& options,
                          model::Channel& server);

// A warning if the server's revision is below that of the restore point, or else "". `key` is one
// that the caller may read.
absl::StatusOr<std::string> revision_warning(Revision point, const std::string& key,
                                             model::Channel& server);

}  // namespace keelson::backup
