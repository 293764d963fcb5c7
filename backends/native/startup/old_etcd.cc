#include "backends/native/startup/old_etcd.h"

#include <algorithm>
#include <string_view>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/base/wire.h"
#include "backends/native/replication/members_snapshot.h"

namespace keelson::native {

namespace {
// The v2 request that publishes a member: etcdserverpb.Request with this Path.
bool publishes_by_v2(std::string_view entry, const std::string& path) {
  constexpr uint32_t kPathField = 3;
  for (base::wire::Reader request(entry); request.next();) {
    if (request.field() == kPathField) return request.bytes() == path;
  }
  return false;
}

// InternalRaftRequest.cluster_member_attr_set for this member.
bool publishes_by_v3(std::string_view entry, MemberId member) {
  constexpr uint32_t kAttrSetField = 1301, kMemberField = 1;
  for (base::wire::Reader request(entry); request.next();) {
    if (request.field() != kAttrSetField) continue;
    for (base::wire::Reader attributes(request.bytes()); attributes.next();) {
      if (attributes.field() == kMemberField) return attributes.uint() == member.value();
    }
  }
  return false;
}

// The file was restored, or sent by a leader, and no etcd has applied anything to it.
bool is_untouched_snapshot(const wal::Recovered& log, Index index) {
  const auto applied_here = [index](const wal::EntryPlace& entry) {
    return entry.index <= index && entry.type == core::EntryType::kNormal;
  };
  return std::ranges::find(log.snapshots, index, &wal::SnapshotRecord::index) !=
             log.snapshots.end() &&
         std::ranges::none_of(log.entries, applied_here);
}
}  // namespace

bool is_old_etcd(const std::optional<base::Version>& version) {
  return version && *version > base::Version{3, 0} && *version < base::Version{3, 6};
}

absl::Status old_etcd_error(const std::string& what) {
  return absl::FailedPreconditionError(
      what +
      " etcd 3.5 or older, which Keelson does not support: upgrade every member to etcd 3.6 first "
      "(by way of 3.5.20 or later), or move the data with `keelson migrate`");
}

absl::Status refuse_old_directory(base::FileSystem& files, const std::string& wal_dir,
                                  const wal::Recovered& log, CheckpointFile& checkpoint,
                                  MemberId self) {
  if (checkpoint.has_storage_version()) return absl::OkStatus();
  const bool old_cluster = is_old_etcd(base::parse_version(cluster_version(checkpoint)));
  KEELSON_RETURN_IF_ERROR(checkpoint.failure());
  bool old = old_cluster && !is_untouched_snapshot(log, checkpoint.index());
  // Every start publishes the member, so the last such entry tells which program ran last. An etcd
  // 3.6 in a half-upgraded cluster has applied its own to the file; Keelson has not.
  const std::string path = "/0/members/" + base::hex_id(self.value()) + "/attributes";
  const auto inspect = [&](const wal::EntryPlace& place, std::string_view entry) {
    if (place.type != core::EntryType::kNormal) return absl::OkStatus();
    if (publishes_by_v2(entry, path)) old = true;
    if (publishes_by_v3(entry, self)) old = old_cluster && place.index <= checkpoint.index();
    return absl::OkStatus();
  };
  KEELSON_RETURN_IF_ERROR(wal::read_entries(files, wal_dir, log, {0, log.entries.size()}, inspect));
  return old ? old_etcd_error("the data directory belongs to a cluster of") : absl::OkStatus();
}

}  // namespace keelson::native
