#include "backends/sql/log/instance_registry.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "backends/sql/tables/instance_table.h"
#include "backends/state/engine/engine.h"

namespace keelson::sql {

absl::Status InstanceRegistry::register_self(Session& session) {
  InstanceRow row{.id = env_.instance,
                  .member = member_,
                  .name = env_.options.name,
                  .peer_urls = env_.options.peer_urls,
                  .client_urls = env_.options.client_urls,
                  .level = static_cast<int64_t>(engine::kSupportedLevel),
                  .key_status = encryption_.keyring_table().encoded_key_status()};
  // On an exclusive database no other instance is live, whatever its row says.
  const int64_t dead_after = env_.database.exclusive() ? INT64_MIN / 2 : kLiveMilliseconds;
  KEELSON_RETURN_IF_ERROR(free_member_id(session, row, dead_after));
  if (absl::Status status = register_instance(session, row); status.code() != kConflict)
    return status;
  row.member = env_.instance;
  KEELSON_RETURN_IF_ERROR(register_instance(session, row));
  if (!joined_) member_ = env_.instance;  // an ID that clients have seen stays
  return absl::OkStatus();
}

absl::Status InstanceRegistry::join(Session& session) {
  absl::Status status = register_self(session);
  if (status.ok() || status.code() == kNoWrites) joined_ = true;
  // At once, so that the others notify this instance of their appends from now on.
  if (status.ok()) status = session.announce(env_.instance);
  if (!status.ok() && status.code() != kNoWrites) return status;
  KEELSON_RETURN_IF_ERROR(refresh(session));
  return status;
}

absl::Status InstanceRegistry::heartbeat(Session& session, int64_t seq, int64_t process) {
  constexpr base::Duration kRemovalInterval = std::chrono::minutes(1);
  const base::MonotonicTime now = env_.clock.now();
  allow_for_outage(now);
  // After a failover, HistoryGuard needs the heartbeats as they were on the old server.
  KEELSON_ASSIGN_OR_RETURN(const bool written,
                           write_heartbeat(session, env_.instance, seq, process));
  if (written) {
    KEELSON_RETURN_IF_ERROR(encryption_.keyring_table().sync_key_status(session));
    if (now >= next_removal_) {
      KEELSON_RETURN_IF_ERROR(remove_dead_instances(session));
      next_removal_ = now + kRemovalInterval;
    }
    KEELSON_RETURN_IF_ERROR(refresh(session));
  } else {
    KEELSON_RETURN_IF_ERROR(session.check_process(process));
    KEELSON_RETURN_IF_ERROR(join(session));
  }
  last_heartbeat_ = now;
  return absl::OkStatus();
}

void InstanceRegistry::allow_for_outage(base::MonotonicTime now) {
  constexpr std::chrono::milliseconds kLive(kLiveMilliseconds);
  const auto gap = std::chrono::duration_cast<std::chrono::milliseconds>(now - last_heartbeat_);
  if (gap > kLive / 2) {
    grace_until_ = now + kLive;
    encryption_.keyring_table().extend_liveness((gap + kLive).count());
  } else if (now >= grace_until_) {
    encryption_.keyring_table().extend_liveness(0);
  }
}

absl::Status InstanceRegistry::refresh(Session& session) {
  const std::string own_rules = encryption_.writing()->rules_digest();
  const uint64_t announcements = announcements_;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<InstanceRow> live,
                           read_instances(session, kLiveMilliseconds));
  std::vector<model::Member> members;
  int64_t lowest_seq = INT64_MAX;
  Reencryption::Instances instances;
  std::string key_statuses;
  if (!live.empty() && live.front().id != env_.instance) instances.worker = live.front().name;
  for (const InstanceRow& row : live) {
    members.push_back({.id = MemberId(static_cast<uint64_t>(row.member)),
                       .name = row.name,
                       .peer_urls = row.peer_urls,
                       .client_urls = row.client_urls});
    lowest_seq = std::min(lowest_seq, row.seq);
    key_statuses += row.key_status;
    if (decode_key_status(row.key_status).writes != own_rules) instances.differing = row.name;
  }
  const bool shared_database = !env_.database.exclusive();
  if (shared_database) reencryption_.observe_instances(std::move(instances));
  // This instance may be unable to write its heartbeat.
  const auto own = std::ranges::lower_bound(members, member(), {}, &model::Member::id);
  if (own == members.end() || own->id != member()) {
    members.insert(own, {.id = member(),
                         .name = env_.options.name,
                         .peer_urls = env_.options.peer_urls,
                         .client_urls = env_.options.client_urls});
  }
  if (live_count_.exchange(members.size()) < members.size()) note_peer_activity();
  seen_announcements_ = announcements;
  lowest_seq_ = lowest_seq;
  const base::Lock lock(mutex_);
  members_ = std::move(members);
  // A key may be erased, or become usable, when an instance comes, goes or reloads its file.
  if (key_statuses != key_statuses_ && encryption_.configured() && shared_database)
    encryption_.key_manager()->refresh_soon();
  key_statuses_ = std::move(key_statuses);
  return absl::OkStatus();
}

void InstanceRegistry::note_peer_activity() {
  const base::Lock lock(mutex_);
  last_peer_activity_ = env_.clock.now();
}

Peers InstanceRegistry::peers(base::MonotonicTime now) const {
  const base::Lock lock(mutex_);
  Peers peers{.live = shared(), .quiet_for = std::nullopt};
  if (last_peer_activity_) peers.quiet_for = now - *last_peer_activity_;
  return peers;
}

std::vector<model::Member> InstanceRegistry::members() const {
  const base::Lock lock(mutex_);
  return members_;
}

}  // namespace keelson::sql
