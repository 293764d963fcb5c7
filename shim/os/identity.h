// What tells a machine or a file from a copy of it. The texts are opaque, stay the same across
// reboots, and omit what the system does not offer. Thread-safe.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace keelson::os {

// The host name and the machine ID.
std::string machine_identity();
// The namespace of this Kubernetes pod, by its DNS search path; "" outside of a pod.
std::string pod_namespace();
// The real path, the inode number and the creation time.
absl::StatusOr<std::string> file_identity(const std::string& path);
// The same without the path, so a rename keeps it. "" if the file cannot be read.
std::string inode_identity(const std::string& path);

}  // namespace keelson::os
