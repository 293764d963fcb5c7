#include "shim/console/reports.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "api/base/build_info.h"
#include "api/base/bytes.h"
#include "api/base/seconds.h"
#include "api/base/status.h"
#include "api/base/text.h"
#include "api/base/utf8.h"
#include "api/model/key_range.h"
#include "shim/console/key_browser.h"

namespace keelson::console {
namespace {

constexpr base::Duration kQueryTimeout = std::chrono::seconds(15);
constexpr base::Duration kScanTimeout = std::chrono::minutes(10);
constexpr size_t kMaxWatches = 5000, kLeasesPerPage = 50, kMaxLeaseKeys = 500, kMaxBackups = 500;
constexpr size_t kMaxLeaseKeyBytes = 256 << 10;
constexpr diagnostics::SpaceLimits kSpaceLimits{.resources = 100, .namespaces = 50, .keys = 200};

// Runs `start`, which takes a callback for a T, and waits for it.
template <class T, class Result = absl::StatusOr<T>>
Result await_result(const RouteCall& call, base::Duration timeout, const auto& start) {
  if (std::optional<T> result = call.waiter.get<T>(timeout, start)) return *std::move(result);
  return store_status(call.waiter.stopped() ? model::Error::kStopped : model::Error::kTimeout);
}

template <class Report>
absl::StatusOr<Report> await_scan(const RouteCall& call, const auto& start) {
  return await_result<absl::StatusOr<Report>, absl::StatusOr<Report>>(call, kScanTimeout, start);
}

Json describe_members(const Sources& sources, MemberId leader) {
  const bool raft = base::traits(sources.backend).raft;
  Json members = Json::array();
  std::vector<model::Member> all = sources.cluster.members();
  std::ranges::stable_sort(all, {}, &model::Member::name);
  for (const model::Member& member : all) {
    const std::string id = base::hex_id(member.id.value());
    const bool local = member.id == sources.cluster.local_id();
    // The other backends list only the instances that are alive.
    const bool connected =
        local || !raft ||
        sources.runtime.metrics.value({base::Vital::kPeerConnections, member.id.value()}) > 0;
    const char* voter = member.id == leader ? "leader" : "follower";
    members.push_back({{"id", id},
                       {"name", member.name},
                       {"role", !raft               ? "instance"
                                : member.is_learner ? "learner"
                                                    : voter},
                       {"local", local},
                       {"connected", connected},
                       {"client_urls", member.client_urls},
                       {"peer_urls", member.peer_urls}});
  }
  return members;
}

std::vector<std::string> find_problems(const Sources& sources, const model::StoreStatus& status) {
  std::vector<std::string> problems = status.errors;
  if (status.leader == MemberId()) {
    problems.emplace_back(
        base::traits(sources.backend).raft
            ? "There is no leader, so writes and linearizable reads fail."
            : "The database is unreachable, so writes and linearizable reads fail.");
  }
  if (status.stuck) problems.emplace_back("Writes time out because the log or the disk hangs.");
  for (const model::AlarmMember& alarm : status.alarms) {
    problems.push_back("Member " + base::hex_id(alarm.member.value()) + " has raised the " +
                       (alarm.type == model::AlarmType::kNoSpace ? "NOSPACE" : "CORRUPT") +
                       " alarm.");
  }
  return problems;
}

const char* name_of(watch::WatchInfo::State state) {
  if (state == watch::WatchInfo::State::kSynced) return "synced";
  return state == watch::WatchInfo::State::kBehind ? "behind" : "compacted";
}

// Lease IDs are unsigned and hexadecimal, as in etcdctl.
absl::StatusOr<uint64_t> lease_parameter(const http::Query& query, const std::string& name) {
  const std::string text = query.first(name);
  if (const auto id = base::parse_number<uint64_t>(text.empty() ? "0" : text, 16)) return *id;
  return absl::InvalidArgumentError(name + " must be a lease ID of up to 16 hexadecimal digits");
}

// Only the leader knows the deadlines, and asking without one would wait for an election.
absl::Status check_leader(model::Store& store) {
  return store_status(store.status().leader == MemberId() ? model::Error::kNoLeader
                                                          : model::Error::kNone);
}

absl::StatusOr<std::vector<model::LeaseInfo>> read_leases(const std::vector<uint64_t>& ids,
                                                          bool keys, const RouteCall& call) {
  model::Store& store = call.sources.store;
  KEELSON_RETURN_IF_ERROR(check_leader(store));
  const auto start = [&](auto done) {
    auto each = base::gather<model::LeaseReply>(ids.size(), std::move(done));
    for (size_t i = 0; i < ids.size(); ++i)
      store.lease_time_to_live(static_cast<LeaseId>(ids[i]), keys, std::move(each[i]));
  };
  KEELSON_ASSIGN_OR_RETURN(
      auto replies, await_result<std::vector<model::LeaseReply>>(call, kQueryTimeout, start));
  std::vector<model::LeaseInfo> out;
  for (model::LeaseReply& reply : replies) {
    KEELSON_RETURN_IF_ERROR(store_status(reply.error));
    out.push_back(std::move(reply.lease));
  }
  return out;
}

Json describe_lease(const model::LeaseInfo& lease) {
  return {{"id", base::hex16(static_cast<uint64_t>(lease.id))},
          {"granted_seconds", lease.granted_ttl},
          {"remaining_seconds", lease.remaining_ttl}};
}

absl::StatusOr<Json> read_lease_times(const std::vector<uint64_t>& ids, const RouteCall& call) {
  KEELSON_ASSIGN_OR_RETURN(const auto all, read_leases(ids, false, call));
  Json leases = Json::array();
  for (const model::LeaseInfo& lease : all) {
    if (lease.remaining_ttl >= 0) leases.push_back(describe_lease(lease));
  }
  return leases;
}

}  // namespace

JsonOrError report_status(const RouteCall& call) {
  const Sources& sources = call.sources;
  const model::StoreStatus status = sources.store.status();
  const base::Registry& metrics = sources.runtime.metrics;
  const double now = base::seconds(sources.runtime.clock.wall().since_epoch);
  return Json{{"name", sources.name},
              {"backend", base::traits(sources.backend).name},
              {"version", base::kKeelsonVersion},
              {"cluster_id", base::hex_id(sources.cluster.cluster_id().value())},
              {"cluster_version", sources.cluster.cluster_version()},
              {"uptime_seconds", now - sources.start_time_seconds},
              {"problems", find_problems(sources, status)},
              {"encryption_warning", sources.key_manager.warning()},
              {"backup_error", sources.backups.status().error},
              {"revision", status.revision},
              {"compacted", std::max<Revision>(status.compact_revision, 0)},
              {"term", status.term.value()},
              {"committed_index", status.committed.value()},
              {"applied_index", status.applied.value()},
              {"pending_proposals", status.pending_proposals},
              {"leader_changes", metrics.value({base::Vital::kLeaderChanges})},
              {"keys", status.keys},
              {"watches", metrics.value({base::Vital::kWatches})},
              {"size_bytes", status.db_size_in_use},
              {"quota_bytes", sources.quota_bytes},
              {"memory_bytes", metrics.value({base::Vital::kDataMemoryBytes})},
              {"memory_limit_bytes", sources.memory_limit_bytes},
              {"members", describe_members(sources, status.leader)}};
}

JsonOrError report_watches(const RouteCall& call) {
  const auto list = [&](auto done) {
    const auto shared = std::make_shared<decltype(done)>(std::move(done));  // the hub copies it
    call.sources.hub.list(
        kMaxWatches, [shared](watch::Listing result) { std::move (*shared)(std::move(result)); });
  };
  KEELSON_ASSIGN_OR_RETURN(const auto listing,
                           await_result<watch::Listing>(call, kQueryTimeout, list));
  Json listed = Json::array();
  for (const watch::WatchInfo& each : listing.listed) {
    listed.push_back({{"stream", each.stream},
                      {"client", each.client},
                      {"key", base::printable(each.key)},
                      {"end", base::printable(each.end)},
                      {"prefix", each.end == model::prefix_end(each.key)},
                      {"state", name_of(each.state)},
                      {"revisions_behind", each.behind},
                      {"queued_bytes", each.queued_bytes}});
  }
  return Json{
      {"streams", listing.streams}, {"watches", listing.watches}, {"listed", std::move(listed)}};
}

JsonOrError report_leases(const RouteCall& call) {
  KEELSON_ASSIGN_OR_RETURN(const uint64_t from, lease_parameter(call.query, "from"));
  const std::vector<LeaseId> all = call.sources.store.leases();
  std::vector<uint64_t> ids(all.begin(), all.end());
  std::erase_if(ids, [from](uint64_t id) { return id < from; });
  std::ranges::partial_sort(ids, ids.begin() + std::min(ids.size(), kLeasesPerPage + 1));
  Json page{{"count", all.size()},
            {"next", ids.size() > kLeasesPerPage ? base::hex16(ids[kLeasesPerPage]) : ""},
            {"leases", Json::array()},
            {"error", ""}};
  ids.resize(std::min(ids.size(), kLeasesPerPage));
  if (JsonOrError leases = read_lease_times(ids, call); leases.ok()) {
    page["leases"] = *std::move(leases);
  } else {
    page["error"] = base::error_text(leases.status());
    for (const uint64_t id : ids) page["leases"].push_back({{"id", base::hex16(id)}});
  }
  return page;
}

JsonOrError report_lease(const RouteCall& call) {
  KEELSON_ASSIGN_OR_RETURN(const uint64_t id, lease_parameter(call.query, "id"));
  KEELSON_ASSIGN_OR_RETURN(const auto found, read_leases({id}, true, call));
  const model::LeaseInfo& lease = found.front();
  if (lease.remaining_ttl < 0) return absl::NotFoundError("the lease has expired or was revoked");
  Json keys = Json::array();
  size_t bytes = 0;
  for (const std::string& key : lease.keys) {
    if (keys.size() == kMaxLeaseKeys || bytes > kMaxLeaseKeyBytes) break;
    bytes += key.size();
    keys.push_back(base::printable(key));
  }
  Json out = describe_lease(lease);
  out["key_count"] = lease.keys.size();
  out["keys"] = std::move(keys);
  return out;
}

JsonOrError report_backups(const RouteCall& call) {
  const model::BackupStatus status = call.sources.backups.status();
  Json full = Json::array();
  for (size_t i = status.full.size(); i > 0 && full.size() < kMaxBackups; --i) {
    const model::FullBackup& backup = status.full[i - 1];
    full.push_back({{"path", backup.path},
                    {"revision", backup.revision},
                    {"time_ms", backup.time_ms},
                    {"bytes", backup.bytes}});
  }
  return Json{{"enabled", status.enabled},
              {"url", status.url},
              {"timeline", status.timeline},
              {"writer", status.writer},
              {"full_count", status.full.size()},
              {"full", std::move(full)},
              {"archived_revision", status.archived_revision},
              {"archived_time_ms", status.archived_time_ms},
              {"archive_interval_seconds", base::seconds(status.archive_interval)},
              {"archive_lag_seconds", base::seconds(status.archive_lag)},
              {"overdue_seconds", base::seconds(status.overdue)},
              {"error", status.error}};
}

JsonOrError report_encryption(const RouteCall& call) {
  const crypt::KeyManager& key_manager = call.sources.key_manager;
  const std::shared_ptr<const crypt::Keys> keys = key_manager.keys();
  Json rules = Json::array(), seeds = Json::array();
  for (const crypt::WriteRule& rule : keys->keyring().rules) {
    rules.push_back(
        {{"prefix", base::printable(rule.prefix)},
         {"seed", rule.seed == crypt::SeedId() ? "" : std::to_string(rule.seed.value())},
         {"complete", rule.complete}});
  }
  for (const crypt::WrappedSeed& seed : keys->keyring().seeds) {
    seeds.push_back({{"id", std::to_string(seed.id.value())},
                     {"key", seed.key()},
                     {"created_ms", seed.created_ms},
                     {"writes", keys->writes_with(seed.id)}});
  }
  return Json{
      {"configured", key_manager.configured()},
      {"pending", !keys->reencrypted() || !keys->scrubbed() || !keys->writes_as_configured()},
      {"warning", key_manager.warning()},
      {"rules", std::move(rules)},
      {"seeds", std::move(seeds)}};
}

JsonOrError count_encrypted_values(const RouteCall& call) {
  const auto start = [&](auto done) { call.sources.encryption.report(std::move(done)); };
  KEELSON_ASSIGN_OR_RETURN(const model::EncryptionReport report,
                           await_scan<model::EncryptionReport>(call, start));
  Json seeds = Json::array();
  for (const model::EncryptionReport::Seed& seed : report.seeds) {
    seeds.push_back({{"id", std::to_string(seed.id)},
                     {"key", seed.key},
                     {"values", seed.values},
                     {"bytes", seed.bytes}});
  }
  return Json{{"revision", report.revision},
              {"seeds", std::move(seeds)},
              {"plain_values", report.plain_values},
              {"plain_bytes", report.plain_bytes},
              {"exposed_values", report.exposed_values}};
}

JsonOrError report_space(const RouteCall& call) {
  const auto start = [&](auto done) {
    call.sources.reports.space_report(kSpaceLimits, std::move(done));
  };
  KEELSON_ASSIGN_OR_RETURN(const diagnostics::SpaceReport report,
                           await_scan<diagnostics::SpaceReport>(call, start));
  return Json(report);
}

JsonOrError report_doctor(const RouteCall& call) {
  const auto start = [&](auto done) { call.sources.reports.doctor({}, std::move(done)); };
  KEELSON_ASSIGN_OR_RETURN(const diagnostics::DoctorReport report,
                           await_scan<diagnostics::DoctorReport>(call, start));
  return Json(report);
}

}  // namespace keelson::console
