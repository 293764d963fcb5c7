// Writes keys of a restore point into a running server, through the etcd API. Blocks; one thread.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/model/etcd_channel.h"
#include "backends/transfer/migrate/state.h"

namespace keelson::backup {

// Selects the union of `prefixes`, `keys` and `namespaces`.
struct KeyOptions {
  std::vector<std::string> prefixes;
  std::vector<std::string> keys;
  std::vector<std::string> namespaces;  // of Kubernetes, with their objects
  std::string etcd_prefix;              // kube-apiserver's, from kubernetes::storage_root()
  bool dry_run = false;
  bool skip_existing = false;  // only create the keys that are missing
  bool prune = false;          // also delete the selected keys that the backup lacks
};

enum class KeyOutcome : uint8_t {
  kCreated,
  kReplaced,
  kUnchanged,  // it has the value of the backup already
  kSkipped,    // by KeyOptions::skip_existing
  kConflict,   // a client changed it between the read and the write, and that change stays
  kDeleted,    // by KeyOptions::prune
};

// A key of the server that the selection covers and the backup lacks.
struct ExtraKey {
  std::string key;
  Revision mod_revision = 0;
};

// The selected keys of `state` in the order in which to write them: as they were created if a
// namespace is selected, and otherwise ascending. NotFound if a selection has no key.
absl::StatusOr<std::vector<std::string>> select_keys(const migrate::State& state,
                                                     const KeyOptions& options);

// Ascending. `selected` is from select_keys().
absl::StatusOr<std::vector<ExtraKey>> find_extra_keys(const std::vector<std::string>& selected,
                                                      const KeyOptions& options,
                                                      model::Channel& server);

struct KeyChanges {
  std::span<const std::string> keys;
  std::span<const ExtraKey> extra;
};

// Writes each of `keys` in a revision of its own, as Kubernetes expects, and then deletes `extra`,
// so a restore that stops halfway has removed nothing. Only a full prefix quota makes it delete
// earlier, and no more than the next write needs. REQUIRES: `state` has the keys.
absl::Status restore_keys(const migrate::State& state, KeyChanges changes,
                          const KeyOptions& options, model::Channel& server,
                          absl::FunctionRef<void(std::string_view key, KeyOutcome)> report);

}  // namespace keelson::backup
