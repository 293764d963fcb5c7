// Writes keys of a restore point into a running server, through the etcd API. Blocks; one thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "cli/migrate/state.h"
#include "cli/undo/live/plan_writer.h"
#include "cli/undo/live/server.h"
#include "cli/undo/plan/plan.h"

namespace keelson::undo {

// Selects the union of `prefixes`, `keys` and `namespaces`.
struct KeyOptions {
  std::vector<std::string> prefixes;
  std::vector<std::string> keys;
  std::vector<std::string> namespaces;  // of Kubernetes, with their objects
  std::string etcd_prefix;              // kube-apiserver's, from kubernetes::storage_root()
  bool dry_run = false;
  bool skip_existing = false;       // only create the keys that are missing
  bool prune = false;               // also delete the selected keys that the backup lacks
  bool match_longer_names = false;  // a prefix may have neighbours; see find_neighbour()

  bool selects(std::string_view key) const;
};

enum class KeyOutcome : uint8_t {
  kCreated,
  kReplaced,
  kUnchanged,  // it has the value of the backup already
  kSkipped,    // by KeyOptions::skip_existing, or for a finding of the plan
  kConflict,   // a client changed it between the read and the write, and that change stays
  kDeleted,    // by KeyOptions::prune
};

class KeyRestore {
 public:
  static constexpr WriteStyle kStyle{.removals_make_room = true};

  // `past` has the selected keys and no others. All must outlive this object.
  KeyRestore(const KeyOptions& options, const migrate::State& past, const ValueReader& values,
             Server& server)
      : options_(options), state_(past), values_(values), server_(server) {}

  // Reads both states and makes the plan. NotFound if a selection has no key, and
  // FailedPrecondition if a prefix has a neighbour. `warnings` receives what could not be checked.
  absl::Status prepare(std::vector<std::string>& warnings);

  // The following REQUIRE: prepare() succeeded.
  States states() const { return {past_, live_, options_.etcd_prefix}; }
  const Plan& plan() const { return plan_; }
  // Call it before run(). Returns the warning of reserve_node_ports().
  std::string reserve_ports();
  // Reports each step of the plan, and so no kUnchanged.
  absl::Status run(absl::FunctionRef<void(std::string_view key, KeyOutcome)> report);

 private:
  absl::Status check_selection() const;
  absl::Status read_selected_keys();
  absl::Status read_surroundings();

  const KeyOptions& options_;
  const migrate::State& state_;
  const ValueReader& values_;
  Server& server_;
  Entries past_, live_;
  Plan plan_;
};

}  // namespace keelson::undo
