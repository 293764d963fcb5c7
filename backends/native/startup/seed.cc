#include "backends/native/startup/seed.h"

#include <memory>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "raft/wal/wal.h"

namespace keelson::native {

BootstrapPlan plan_seed(const SeedMember& member, std::string_view content, base::Digests& digests,
                        base::Random& random) {
  NativeOptions options;
  options.name = member.name;
  options.peer_urls = member.peer_urls;
  options.cluster_token = member.cluster_token;
  options.initial_members = member.initial_members;
  BootstrapPlan out = plan_bootstrap(options, digests);
  if (member.cluster_id == SeedClusterId::kFromFlags) return out;
  const bool is_random = member.cluster_id == SeedClusterId::kRandom;
  KEELSON_CHECK(!is_random || out.members.size() == 1, "members agree on their cluster ID");
  const std::string identity =
      is_random ? std::to_string(random.next())
                : std::to_string(out.metadata.cluster.value()) + std::string(content);
  out.metadata.cluster = ClusterId(base::load_be64(digests.sha1(identity).data()));
  return out;
}

absl::Status write_seed_log(base::FileSystem& files, const std::string& dir,
                            const BootstrapPlan& plan) {
  const Metadata& metadata = plan.metadata;
  wal::WalOptions options;
  options.dir = dir;
  KEELSON_RETURN_IF_ERROR(wal::Wal::create(files, options, encode(metadata)));
  std::vector<wal::HeldSegment> held;
  KEELSON_RETURN_IF_ERROR(wal::Wal::lock(files, options, wal::Wal::Use::kWrite, held));
  wal::Recovered recovered;
  KEELSON_RETURN_IF_ERROR(wal::recover(files, dir, Index(), recovered));
  std::unique_ptr<wal::Wal> log;
  KEELSON_RETURN_IF_ERROR(wal::Wal::open(files, options, recovered, std::move(held), log));

  const std::vector<core::Entry> entries = bootstrap_entries(plan);
  const core::HardState state{Term(1), metadata.member, entries.back().index};
  wal::SnapshotRecord snapshot;
  snapshot.index = entries.back().index;
  snapshot.term = Term(1);
  snapshot.has_conf_state = true;
  for (const model::Member& member : plan.members)
    snapshot.conf_state.voters.push_back(member.id.value());
  KEELSON_RETURN_IF_ERROR(log->append(entries, state));
  KEELSON_RETURN_IF_ERROR(log->append_snapshot(snapshot));
  return log->sync();
}

}  // namespace keelson::native
