// The writes that bring keys of a running store back to an earlier state, and what speaks against
// others. planner.h makes one. Plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "api/kubernetes/objects/object_key.h"
#include "backends/transfer/history/object_names.h"
#include "cli/undo/plan/entries.h"

namespace keelson::undo {

// The input of a plan. The references outlive whatever holds this.
struct States {
  const Entries& past;
  const Entries& live;
  std::string root;  // kube-apiserver's --etcd-prefix, from kubernetes::storage_root()

  // The result points into `key`.
  std::optional<kubernetes::ObjectKey> parse(std::string_view key) const {
    return kubernetes::parse_object_key(key, root);
  }
  // Whether it is the key of an object with this ObjectKey::directory.
  bool is_in(std::string_view key, std::string_view directory) const {
    const std::optional<kubernetes::ObjectKey> object = parse(key);
    return object && object->directory == directory;
  }
  std::string describe(std::string_view key) const { return history::describe_key(key, root); }
};

// The keys of the objects that the operator has named.
using NamedKeys = std::set<std::string, std::less<>>;

enum class Action : uint8_t {
  kCreate,
  kRevive,  // replaces an object that is being deleted, which ends its deletion
  kReplace,
  kRemove,
  kSkip,  // only a restore lists the keys that it leaves alone
};
std::string_view name_of(Action action);

struct Step {
  std::string key;
  Action action = Action::kCreate;
  // Ascending in a plan. The steps of one stage do not depend on each other.
  int stage = 0;

  bool writes_value() const { return action != Action::kRemove && action != Action::kSkip; }
};

enum class Hazard : uint8_t {
  // To the live object. Naming the object overrides these.
  kAnotherObject,
  kMadeAnew,  // by the controller of an owner that an interrupted undo has brought back
  kFinalizer,
  kVolumeInUse,
  kHasRun,
  kHeld,  // by a client, through a lease
  kUnreadable,
  // To the restored object, or by it.
  kDependentInUse,
  kUnknownVersion,
  kOwnerGone,
  kContainerGone,
  kVolumeGone,
  kVolumeTaken,
  kVolumeErased,
  kAddressTaken,
  kRetiredKey,
  kUncheckedKey,
  kLeaderLease,
  kTerminating,
  // Of the whole job.
  kOtherCluster,
  kContainerIsNew,
  kNotConfirmed,
  kOperatorRuns,
};
std::string_view name_of(Hazard hazard);
inline bool naming_overrides(Hazard hazard) {
  return hazard <= Hazard::kUnreadable;
}

struct Finding {
  Hazard hazard = Hazard::kAnotherObject;
  std::string key;
  std::string reason;     // a clause about the key, such as "it has the finalizer x"
  bool left_out = false;  // the plan does not write the key, for that reason

  // "OBJECT: REASON" or "OBJECT is left out: REASON".
  std::string text(const States& states) const;
};

struct Plan {
  std::vector<Step> steps;
  std::vector<Finding> findings;
  size_t unchanged = 0;
  size_t left_to_controllers = 0;  // objects that differ, and that controllers put right

  void warn(std::optional<Finding> finding);
  void leave_out(Finding finding);
};

}  // namespace keelson::undo
