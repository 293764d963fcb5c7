#include "backends/native/seed.h"

#include <memory>
#include <utility>

#include "api/base/status.h"
#include "backends/native/conf_change_json.h"
#include "raft/core/codec.h"
#include "raft/wal/wal.h"

namespace keelson::native {

Metadata seed_metadata(const SeedMember& member, base::Digests& digests) {
  Metadata out;
  out.member = bootstrap_member_id(member.peer_urls, member.cluster_token, digests);
  out.cluster = bootstrap_cluster_id({out.member}, digests);
  out.ours = true;
  return out;
}

absl::Status write_seed_log(base::FileSystem& files, const std::string& dir,
                            const SeedMember& member, const Metadata& metadata) {
  wal::WalOptions options;
  options.dir = dir;
  base::IoError error = wal::Wal::create(files, options, encode(metadata));
  std::vector<wal::HeldSegment> held;
  if (error.ok()) error = wal::Wal::lock(files, options, wal::Wal::Use::kWrite, held);
  if (!error.ok()) return error.status();
  wal::Recovered recovered;
  KEELSON_RETURN_IF_ERROR(wal::recover(files, dir, Index(), recovered));
  std::unique_ptr<wal::Wal> log;
  error = wal::Wal::open(files, options, recovered, std::move(held), log);
  if (!error.ok()) return error.status();

  model::MembershipChange first;
  first.member = metadata.member;
  first.peer_urls = member.peer_urls;
  first.name = member.name;
  std::string bytes;
  core::encode(encode_change(first), bytes);
  const core::Entry entry{Term(1), Index(1), core::EntryType::kConfChange, bytes};
  const core::HardState state{Term(1), metadata.member, Index(1)};
  wal::SnapshotRecord snapshot;
  snapshot.index = Index(1);
  snapshot.term = Term(1);
  snapshot.has_conf_state = true;
  snapshot.conf_state.voters = {metadata.member.value()};
  error = log->append({&entry, 1}, state);
  if (error.ok()) error = log->append_snapshot(snapshot);
  if (error.ok()) error = log->sync();
  return error.status();
}

}  // namespace keelson::native
