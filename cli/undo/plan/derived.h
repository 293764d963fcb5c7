// Which objects Kubernetes' controllers make from others, and when an undo leaves that to them.
// Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "cli/undo/plan/entries.h"

namespace keelson::undo {

// An undo never sets back or removes a derived object. It differs when it brings back a missing
// one.
enum class Derivation : uint8_t {
  kNone,  // not derived
  // Always: its name is fixed, so it cannot be doubled. A ReplicaSet or a ControllerRevision holds
  // the history of rollouts, and tokens depend on the UID of a namespace's default ServiceAccount.
  kFixedName,
  // Only together with its controller, which would else have replaced it: a pod without a node.
  kWithController,
  // Never: a pod that a kubelet has run, the addresses of such pods, and a CronJob's Job, which
  // would run again.
  kMadeAnew,
};

// REQUIRES: `key` is that of an object in `entries`.
Derivation derivation_of(const Entries& entries, std::string_view root, std::string_view key);

}  // namespace keelson::undo
