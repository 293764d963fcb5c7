// Reads and rewrites a stored Lease (coordination.k8s.io/v1) as client-go's leader election does.
// Pure, and safe for arbitrary input. Values are plaintext as far as kube-apiserver is concerned.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"

namespace keelson::kubernetes {

struct LeaderRecord {
  std::string holder;       // "": any candidate may take it at once
  absl::Duration duration;  // after a candidate last saw it change, it may take it
  absl::Time renewed;
  bool coordinated = false;  // kube-apiserver chooses the holder; never written
};

// Nothing if the value is no Lease.
std::optional<LeaderRecord> read_leader_record(std::string_view stored);

// The value with this holder, duration and time of renewal, and all else unchanged. It is not
// compressed. REQUIRES: read_leader_record(stored).
std::string write_leader_record(std::string_view stored, const LeaderRecord& record);

}  // namespace keelson::kubernetes
