// A data directory for a state that comes from elsewhere, as `etcdutl snapshot restore` makes it.
// The state counts as behind the entries that add the members, one each.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "backends/native/startup/bootstrap.h"

namespace keelson::native {

struct SeedMember {
  std::string name;
  std::vector<std::string> peer_urls;
  std::string cluster_token;
  // All members, with names and peer URLs; empty if this is the only one.
  std::vector<model::Member> initial_members = {};
  // The cluster ID also depends on the state. Members that were restored to different points then
  // reject each other, and so do the members of the cluster that was backed up.
  bool id_from_content = false;
};

// The IDs follow from the URLs and the token, as at any first start. `content` identifies the
// state.
BootstrapPlan plan_seed(const SeedMember& member, std::string_view content, base::Digests& digests);

// Writes the write-ahead log that belongs to a database file at index plan.members.size(), term 1,
// into `dir`; all of it is durable on return. REQUIRES: `dir` does not exist, the folder above it
// does.
absl::Status write_seed_log(base::FileSystem& files, const std::string& dir,
                            const BootstrapPlan& plan);

}  // namespace keelson::native
