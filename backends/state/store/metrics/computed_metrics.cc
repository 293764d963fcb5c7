#include "backends/state/store/metrics/computed_metrics.h"

#include <algorithm>
#include <functional>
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

// etcd counts up at each activation and down at each end, and knows a series once it was used. Here
// are the alarms of the moment, and a 0 for those that this member could raise.
std::vector<base::Sample> raised_alarms(Common& common) {
  std::vector<base::Sample> out;
  auto add = [&](MemberId member, model::AlarmType type, double value) {
    std::string name = type == model::AlarmType::kNone      ? "NONE"
                       : type == model::AlarmType::kNoSpace ? "NOSPACE"
                       : type == model::AlarmType::kCorrupt
                           ? "CORRUPT"
                           : std::to_string(static_cast<int32_t>(type));
    out.push_back({{{"alarm_type", name}, {"server_id", base::hex_id(member.value())}}, value});
  };
  std::vector<model::AlarmMember> alarms = common.slot.read()->alarms();
  for (const model::AlarmMember& alarm : alarms) add(alarm.member, alarm.type, 1);
  for (model::AlarmType type : {model::AlarmType::kNoSpace, model::AlarmType::kCorrupt}) {
    bool raised = std::any_of(alarms.begin(), alarms.end(), [&](const model::AlarmMember& alarm) {
      return alarm.member == common.self() && alarm.type == type;
    });
    if (!raised) add(common.self(), type, 0);
  }
  return out;
}

}  // namespace

void register_figures(Common& common, const Proposals& proposals, model::Store& store,
                      model::Cluster& cluster) {
  base::Registry& r = common.parts.metrics;
  auto figure = [&](std::string_view name, std::string_view help, bool counter,
                    std::function<double()> read) {
    r.computed(name, help, counter, std::move(read));
  };
  figure("etcd_server_has_leader", "1 when a leader is known.", false,
         [&common] { return common.log_state.leader().has_leader() ? 1.0 : 0.0; });
  figure("etcd_server_is_leader", "1 when this member is the leader.", false,
         [&common] { return common.log_state.leader().is_leader ? 1.0 : 0.0; });
  figure("etcd_server_proposals_pending", "Pending proposals.", false,
         [&proposals] { return static_cast<double>(proposals.waiting()); });
  figure("etcd_server_proposals_committed_total", "Index of the last committed entry.", false,
         [&common] { return static_cast<double>(common.parts.log.status().committed.value()); });
  figure("etcd_server_proposals_applied_total", "Index of the last applied entry.", false,
         [&common] { return static_cast<double>(common.slot.read()->applied_index().value()); });
  figure("etcd_debugging_mvcc_current_revision", "Current revision.", false,
         [&common] { return static_cast<double>(common.slot.read()->revision()); });
  figure("etcd_debugging_mvcc_compact_revision", "Compacted revision.", false,
         [&common] { return static_cast<double>(common.slot.read()->compact_revision()); });
  figure("etcd_debugging_auth_revision", "Current revision of the auth store.", false,
         [&common] { return static_cast<double>(common.auth_revision); });
  figure("etcd_debugging_mvcc_keys_total", "Live keys.", false,
         [&common] { return static_cast<double>(common.slot.read()->live_keys()); });
  figure("etcd_mvcc_db_total_size_in_bytes", "Size of all retained revisions.", false,
         [&store] { return static_cast<double>(store.status().db_size); });
  figure("etcd_mvcc_db_total_size_in_use_in_bytes",
         "Size of all retained revisions; equal to the total size.", false,
         [&store] { return static_cast<double>(store.status().db_size_in_use); });
  figure("keelson_memory_data_bytes", "Memory used by the data, without the value cache.", false,
         [&common] { return static_cast<double>(common.slot.read()->required_bytes()); });
  figure("keelson_value_cache_bytes", "Memory used by values that can be evicted.", false,
         [&common] {
           const EngineSlot::Reading engine = common.slot.read();
           return static_cast<double>(
               std::max<int64_t>(0, engine->resident_bytes() - engine->required_bytes()));
         });
  figure("keelson_file_bytes", "Size of the data on disk or in the SQL database.", false,
         [&common] { return static_cast<double>(common.parts.log.status().db_size); });
  if (common.raft != nullptr) {
    figure("keelson_checkpoint_age_seconds",
           "Age of the oldest write that is not yet in member/snap/db.", false, [&common] {
             const auto since = common.parts.log.status().unsaved_since;
             return since ? base::seconds(common.parts.clock.now() - *since) : 0.0;
           });
  }
  figure("etcd_server_is_learner", "1 when this member is a learner.", false,
         [&common] { return common.learner ? 1.0 : 0.0; });
  r.computed_family("etcd_network_known_peers", "1 for each known member, including this one.",
                    [&cluster] { return known_peers(cluster); });
  r.computed_family("etcd_debugging_server_alarms", "1 for each active alarm, by member and type.",
                    [&common] { return raised_alarms(common); });
}

}  // namespace keelson::store
