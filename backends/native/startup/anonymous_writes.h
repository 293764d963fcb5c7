// Finds log entries of which nobody can tell whether they were acknowledged or rejected.
//
// A checkpoint of release 90ca7ac is recognized by its pages
// (backends/contract/formats/auth_rows.h). After bbolt has changed the file, even for `etcdutl
// hashkv`, it looks like a file of etcd. Skipping the anonymous writes after it could lose data,
// and applying them could bypass access control. No function here keeps state.
#pragma once

#include <string>
#include <string_view>

#include "api/base/file.h"
#include "backends/contract/checkpoint.h"

namespace keelson::native {

// Whether `checkpoint`, read from `path`, has auth enabled, does not record unchecked writes, and
// was last written by bbolt. A file that cannot be read again counts as written by bbolt.
bool auth_enforcement_unknown(backends::CheckpointReader& checkpoint, base::FileSystem& files,
                              const std::string& path);

enum class AuthEvidence { kNone, kAnonymousWrite, kAuthInUse };

// What the encoded InternalRaftRequest shows about the server that proposed it.
AuthEvidence auth_evidence(std::string_view command);

inline constexpr char kAmbiguousWrites[] =
    "authentication is enabled and the WAL holds writes without a user, but etcd or etcdutl has "
    "changed this file, so it does not show whether they were acknowledged. If Keelson 0.2.0 "
    "served them, copy the directory with `keelson migrate` of that release. If etcd rejected "
    "them, start etcd on the directory and stop it cleanly. In a cluster, replace this member";

}  // namespace keelson::native
