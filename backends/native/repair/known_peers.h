// The peers that a member can ask for a repair. They are in its database file, which may be lost,
// and need not be in its flags, so a small file has them too. Thread-compatible.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "backends/contract/roster.h"
#include "backends/native/repair/state_fetch.h"
#include "backends/native/startup/directory.h"

namespace keelson::native {

// None if `self` is the only voter: nobody else would commit what a repair waits for.
std::vector<PeerUrls> repair_sources(const backends::Roster& roster, MemberId self);

// Writes nothing if the file has them already, or is missing and there are none. Durable on return.
absl::Status save_peers(base::FileSystem& files, const Directory& directory,
                        const std::vector<PeerUrls>& peers);
// Those in the file, in the flags and in `more`. None if the file says that this member has become
// the only voter: its former peers may have gone on with another history.
std::vector<PeerUrls> known_peers(base::FileSystem& files, const Directory& directory,
                                  const NativeOptions& options, std::vector<PeerUrls> more = {});

}  // namespace keelson::native
