#include "cli/migrate/live/etcd_origin.h"

#include <string>
#include <utility>

#include "api/base/digest.h"
#include "api/base/status.h"

namespace keelson::migrate::live {

namespace {

std::string outside_history(Revision at, const absl::Status& status) {
  return "is at revision " + std::to_string(at) +
         ", which the source does not have: " + base::error_text(status) +
         "; copy the source to it again, from a snapshot taken since the source's last compaction";
}

std::string difference_of(const Hash& theirs, const Hash& ours, Revision at) {
  if (ours.compacted > theirs.compacted) {
    return "is compacted at revision " + std::to_string(ours.compacted) + ", the source only at " +
           std::to_string(theirs.compacted) +
           "; disable its auto-compaction until the cutover, and copy the source to it again";
  }
  if (ours.hash == theirs.hash) return "";
  return "does not match the source: at revision " + std::to_string(at) + " HashKV is " +
         std::to_string(ours.hash) + " instead of " + std::to_string(theirs.hash) +
         "; copy the source to it again";
}

// A checksum of the keys as they were at `at`.
absl::StatusOr<uint32_t> checksum_keys(EtcdClient& client, Revision at) {
  uint32_t sum = 0;
  KEELSON_RETURN_IF_ERROR(client.each_key(at, [&](const model::KeyValue& kv) {
    const int64_t numbers[] = {
        std::ssize(kv.key), std::ssize(kv.value), kv.create, kv.mod, kv.version, kv.lease};
    sum = base::crc32c(sum, {reinterpret_cast<const char*>(numbers), sizeof numbers});
    sum = base::crc32c(base::crc32c(sum, kv.key), kv.value);
    return true;
  }));
  return sum;
}

}  // namespace

void EtcdOrigin::follow(Revision first) {
  tail_.reset();
  tail_ = std::make_unique<Tail>(dial_, first, threads_);
}

absl::Status EtcdOrigin::leases(std::optional<std::vector<LeaseId>>& out, Revision& at) {
  return client_.leases(out.emplace(), at);
}

absl::Status EtcdOrigin::lease_ttl(LeaseId id, int64_t& out) {
  LeaseState state;
  absl::Status status = client_.lease(id, false, state);
  out = state.there ? state.granted_ttl : 0;
  return status;
}

absl::Status EtcdOrigin::compare(EtcdClient& to, Revision at, Comparison& out) {
  Hash theirs;
  absl::Status status = client_.hash(at, theirs);
  // Compacted, or not there yet.
  if (absl::IsOutOfRange(status)) {
    out.difference = outside_history(at, status);
    return absl::OkStatus();
  }
  if (status.ok()) status = to.hash(at, out.hash);
  if (status.ok() && out.hash.compacted < theirs.compacted) {
    status = to.compact(theirs.compacted);
    if (status.ok()) status = to.hash(at, out.hash);
  }
  KEELSON_RETURN_IF_ERROR(status);
  out.difference = difference_of(theirs, out.hash, at);
  if (out.difference.empty()) return absl::OkStatus();

  // An etcd that is compacted at `at` and has moved on returns only the hash that it stored at that
  // compaction. The keys are then all that is left to compare.
  Revision now = 0;
  KEELSON_RETURN_IF_ERROR(client_.revision(now));
  if (now == at) return absl::OkStatus();
  Hash current;
  KEELSON_RETURN_IF_ERROR(client_.hash(now, current));
  if (current.compacted != at) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const uint32_t source_sum, checksum_keys(client_, at));
  KEELSON_ASSIGN_OR_RETURN(const uint32_t destination_sum, checksum_keys(to, at));
  if (source_sum != destination_sum) {
    out.difference = "does not match the source: at revision " + std::to_string(at) +
                     " the keys differ; copy the source to it again";
    return absl::OkStatus();
  }
  out.difference.clear();
  KEELSON_RETURN_IF_ERROR(to.compact(at));
  return to.hash(at, out.hash);
}

absl::Status EtcdOrigin::carry_compaction(EtcdClient& to, Revision replayed) {
  Revision below = 0, good = replayed;  // `below` cannot be read, `good` can
  bool readable = false;
  absl::Status status = client_.readable(good, readable);
  if (!status.ok() || !readable) return status;
  while (good - below > 1) {
    const Revision middle = below + (good - below) / 2;
    if (status = client_.readable(middle, readable); !status.ok()) return status;
    (readable ? good : below) = middle;
  }
  if (good <= 1) return absl::OkStatus();  // never compacted
  return to.compact(good);
}

}  // namespace keelson::migrate::live
