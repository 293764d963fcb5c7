#include "backends/native/startup/seed.h"

#include <memory>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/database/checkpoint_file.h"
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

// A seed is at term 1, and the first election raises the term. The file is looked at first, so that
// the long log of a directory that was in use is not read.
bool is_unserved_seed(base::FileSystem& files, const std::string& database,
                      const std::string& wal_dir) {
  absl::StatusOr<std::unique_ptr<base::File>> file = files.open(database, base::OpenMode::kRead, 0);
  if (!file.ok()) return false;
  const auto rows = CheckpointFile::open(*std::move(file));
  if (!rows.ok() || (*rows)->term() > Term(1)) return false;
  wal::Recovered log;
  if (!wal::recover(files, wal_dir, Index(), log).ok()) return false;
  return log.restored_at != Index() && log.state.term == Term(1) && log.last == (*rows)->index();
}

bool may_have_writes(base::FileSystem& files, const std::string& database,
                     const std::string& wal_dir) {
  absl::StatusOr<std::unique_ptr<base::File>> file = files.open(database, base::OpenMode::kRead, 0);
  if (!file.ok()) return files.exists(wal_dir);
  const auto rows = CheckpointFile::open(*std::move(file));
  if (!rows.ok()) return true;
  bool has_keys = false;
  (*rows)->rows(backends::Bucket::kKey, [&](std::string_view, std::string_view) {
    has_keys = true;
    return false;
  });
  if (has_keys) return true;
  wal::Recovered log;
  return !wal::recover(files, wal_dir, Index(), log).ok() || log.last > (*rows)->index();
}

backends::LogEnd read_log_end(base::FileSystem& files, const std::string& database,
                              const std::string& wal_dir) {
  absl::StatusOr<std::unique_ptr<base::File>> file = files.open(database, base::OpenMode::kRead, 0);
  if (!file.ok()) return {};
  const auto rows = CheckpointFile::open(*std::move(file));
  wal::Recovered log;
  if (!rows.ok() || !wal::recover(files, wal_dir, (*rows)->index(), log).ok()) return {};
  Metadata metadata;
  if (!decode(log.metadata, metadata)) return {};
  return {metadata.cluster, metadata.member, log.last};
}

}  // namespace keelson::native
