#include "backends/state/store/metrics/computed_metrics.h"

#include <algorithm>
#include <string>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/seconds.h"

namespace keelson::store {
namespace {

std::vector<base::Sample> known_peers(model::Cluster& cluster) {
  std::vector<base::Sample> out;
  for (const model::Member& member : cluster.members()) {
    out.push_back({{{"Local", base::hex_id(cluster.local_id().value())},
                    {"Remote", base::hex_id(member.id.value())}},
                   1});
  }
  return out;
}

// The active alarms, and a 0 for those that this member could raise. etcd has a series only once
// its alarm was raised.
std::vector<base::Sample> raised_alarms(const MetricSources& from) {
  std::vector<base::Sample> out;
  auto add = [&](MemberId member, model::AlarmType type, double value) {
    std::string name = type == model::AlarmType::kNone      ? "NONE"
                       : type == model::AlarmType::kNoSpace ? "NOSPACE"
                       : type == model::AlarmType::kCorrupt
                           ? "CORRUPT"
                           : std::to_string(static_cast<int32_t>(type));
    out.push_back({{{"alarm_type", name}, {"server_id", base::hex_id(member.value())}}, value});
  };
  std::vector<model::AlarmMember> alarms = from.slot.read()->alarms();
  for (const model::AlarmMember& alarm : alarms) add(alarm.member, alarm.type, 1);
  for (model::AlarmType type : {model::AlarmType::kNoSpace, model::AlarmType::kCorrupt}) {
    bool raised = std::any_of(alarms.begin(), alarms.end(), [&](const model::AlarmMember& alarm) {
      return alarm.member == from.cluster.local_id() && alarm.type == type;
    });
    if (!raised) add(from.cluster.local_id(), type, 0);
  }
  return out;
}

}  // namespace

void register_computed_metrics(const Environment& env, const MetricSources& from) {
  const auto gauge = [&](std::string_view name, std::string_view help, auto read) {
    env.registry.computed(name, help, false, [read] { return static_cast<double>(read()); });
  };
  gauge("etcd_server_has_leader", "1 when a leader is known.",
        [from] { return from.log_state.leader().has_leader(); });
  gauge("etcd_server_is_leader", "1 when this member is the leader.",
        [from] { return from.log_state.leader().is_leader; });
  gauge("etcd_server_proposals_pending", "Pending proposals.",
        [from] { return from.store.status().pending_proposals; });
  gauge("etcd_server_proposals_committed_total", "Index of the last committed entry.",
        [from] { return from.log.status().committed.value(); });
  gauge("etcd_server_proposals_applied_total", "Index of the last applied entry.",
        [from] { return from.slot.read()->applied_index().value(); });
  gauge("etcd_debugging_mvcc_current_revision", "Current revision.",
        [from] { return from.slot.read()->revision(); });
  gauge("etcd_debugging_mvcc_compact_revision", "Compacted revision.",
        [from] { return from.slot.read()->compact_revision(); });
  gauge("etcd_debugging_auth_revision", "Current revision of the auth store.",
        [from] { return from.store.auth_revision(); });
  gauge("etcd_debugging_mvcc_keys_total", "Live keys.",
        [from] { return from.slot.read()->live_keys(); });
  gauge("etcd_mvcc_db_total_size_in_bytes",
        "Size of the database file, or of all retained revisions if that is larger.",
        [from] { return from.store.status().db_size; });
  gauge("etcd_mvcc_db_total_size_in_use_in_bytes",
        "Size of all retained revisions, which the quota limits.",
        [from] { return from.store.status().db_size_in_use; });
  gauge("etcd_server_quota_backend_bytes",
        "The backend quota; without one, the database size at which writes will stop.",
        [from] { return from.store.status().db_size_quota; });
  env.registry.computed("keelson_memory_data_bytes",
                        "Memory used by the data, without the value cache.", false,
                        [from] { return static_cast<double>(from.slot.read()->required_bytes()); },
                        {base::Vital::kDataMemoryBytes});
  gauge("keelson_value_cache_bytes", "Memory used by values that can be evicted.", [from] {
    const EngineSlot::Reading engine = from.slot.read();
    return std::max<int64_t>(0, engine->resident_bytes() - engine->required_bytes());
  });
  if (const std::shared_ptr<base::MemoryBudget> budget = env.options.memory_budget) {
    gauge("keelson_memory_budget_bytes", "Memory that large responses may take together.",
          [budget] { return budget->capacity(); });
    gauge("keelson_memory_reserved_bytes", "Memory that large responses take now.",
          [budget] { return budget->reserved(); });
  }
  gauge("keelson_file_bytes", "Size of the data on disk or in the SQL database.",
        [from] { return from.log.status().db_size; });
  if (from.log.raft_membership() != nullptr) {
    gauge("keelson_checkpoint_age_seconds",
          "Age of the oldest write that is not yet in member/snap/db.", [from, &clock = env.clock] {
            const auto since = from.log.status().unsaved_since;
            return since ? base::seconds(clock.now() - *since) : 0.0;
          });
    gauge("keelson_wal_unsynced_entries", "Log entries that this member's disk has not synced yet.",
          [from] { return from.log.status().unsynced_entries; });
    gauge("keelson_wal_unsynced_seconds", "Age of the write-ahead log's write in progress.",
          [from] { return base::seconds(from.log.status().unsynced_for); });
  }
  gauge("etcd_server_is_learner", "1 when this member is a learner.",
        [from] { return from.cluster.is_learner(); });
  env.registry.computed_family("etcd_network_known_peers",
                               "1 for each known member, including this one.",
                               [from] { return known_peers(from.cluster); });
  env.registry.computed_family("etcd_debugging_server_alarms",
                               "1 for each active alarm, by member and type.",
                               [from] { return raised_alarms(from); });
}

}  // namespace keelson::store
