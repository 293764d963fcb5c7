// A data directory for a state that comes from elsewhere, as `etcdutl snapshot restore` makes it.
// The state counts as behind the entries that add the members, one each.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "api/base/random.h"
#include "backends/native/startup/bootstrap.h"

namespace keelson::native {

// Where the cluster ID comes from. A seed begins at term 1 again, and clients such as Patroni
// reject a term that goes back within a cluster.
enum class SeedClusterId : uint8_t {
  kFromFlags,  // as with `etcdutl snapshot restore`, so only a new token gives a new one
  // Also from the state. The members of one restore agree on it without talking. Those that were
  // restored to different points reject each other, and so do those of the original cluster.
  kFromContent,
  kRandom,
};

struct SeedMember {
  std::string name;
  std::vector<std::string> peer_urls;
  std::string cluster_token;
  // All members, with names and peer URLs; empty if this is the only one.
  std::vector<model::Member> initial_members = {};
  SeedClusterId cluster_id = SeedClusterId::kFromFlags;
};

// The member IDs follow from the URLs and the token, as at any first start. `content` identifies
// the state. REQUIRES: with SeedClusterId::kRandom, this is the only member.
BootstrapPlan plan_seed(const SeedMember& member, std::string_view content, base::Digests& digests,
                        base::Random& random);

// Writes the write-ahead log that belongs to a database file at index plan.members.size(), term 1,
// into `dir`; all of it is durable on return. REQUIRES: `dir` does not exist, the folder above it
// does.
absl::Status write_seed_log(base::FileSystem& files, const std::string& dir,
                            const BootstrapPlan& plan);

}  // namespace keelson::native
