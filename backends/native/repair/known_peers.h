// The peers that a member can ask for a repair. They are in its database file, so they are saved
// beside it before that is removed.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "backends/contract/roster.h"
#include "backends/native/repair/state_fetch.h"
#include "backends/native/startup/directory.h"

namespace keelson::native {

// None if `self` is the only voter: nobody else would commit what a repair waits for.
std::vector<PeerUrls> repair_sources(const backends::Roster& roster, MemberId self);

// Durable on return.
absl::Status save_peers(base::FileSystem& files, const Directory& directory,
                        const std::vector<PeerUrls>& peers);
// None if there is no such file.
std::vector<PeerUrls> saved_peers(base::FileSystem& files, const Directory& directory);
void remove_saved_peers(base::FileSystem& files, const Directory& directory);

}  // namespace keelson::native
