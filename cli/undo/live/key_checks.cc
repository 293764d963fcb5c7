#include "cli/undo/live/key_checks.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "api/base/utf8.h"
#include "api/model/prefix_quotas.h"
#include "api/proto/diagnostics.pb.h"
#include "api/proto/rpc.pb.h"

namespace keelson::undo {
namespace {

// Follows the usage of the prefixes through the changes of a restore.
class QuotaForecast {
 public:
  absl::Status fetch(const std::vector<std::string>& keys, Server& server) {
    constexpr int kKeysPerRequest = 100;
    QuotasRequest request;
    for (const std::string& key : keys) {
      request.add_keys(key);
      if (request.keys_size() < kKeysPerRequest && &key != &keys.back()) continue;
      QuotasResponse response;
      const absl::Status status = server.call(request, response);
      if (absl::IsUnimplemented(status)) return absl::OkStatus();  // etcd, or an earlier release
      KEELSON_RETURN_IF_ERROR(status);
      for (const PrefixQuota& quota : response.quotas()) prefixes_[quota.prefix()].quota = quota;
      request.Clear();
    }
    return absl::OkStatus();
  }
  bool empty() const { return prefixes_.empty(); }

  // A size of 0 means that the key does not exist.
  void resize(std::string_view key, int64_t old_bytes, int64_t bytes) {
    for (auto& [name, prefix] : prefixes_) {
      if (!key.starts_with(name)) continue;
      PrefixQuota& quota = prefix.quota;
      quota.set_bytes(quota.bytes() + bytes - old_bytes);
      quota.set_keys(quota.keys() + (bytes > 0 ? 1 : 0) - (old_bytes > 0 ? 1 : 0));
      const bool creates = old_bytes == 0 && bytes > 0;
      if (creates) prefix.needed_keys = std::max(prefix.needed_keys, quota.keys());
      if (creates || bytes - old_bytes > model::kQuotaHeadroom)
        prefix.needed_bytes = std::max(prefix.needed_bytes, quota.bytes());
    }
  }

  absl::Status status() const {
    std::string problems;
    for (const auto& entry : prefixes_) {
      const auto check = [&](int64_t needed, int64_t limit, const char* unit) {
        if (limit == 0 || needed <= limit) return;
        absl::StrAppend(&problems, base::printable(entry.first), " would need ", needed, " ", unit,
                        ", but its quota is ", limit, "; ");
      };
      check(entry.second.needed_keys, entry.second.quota.max_keys(), "keys");
      check(entry.second.needed_bytes, entry.second.quota.max_bytes(), "bytes");
    }
    if (problems.empty()) return absl::OkStatus();
    return absl::ResourceExhaustedError(
        problems + "nothing was written: raise the limit in --quota-config, or delete keys");
  }

 private:
  struct Prefix {
    PrefixQuota quota;
    int64_t needed_bytes = 0, needed_keys = 0;
  };
  std::map<std::string, Prefix> prefixes_;
};

absl::StatusOr<int64_t> size_in_server(const std::string& key, Server& server) {
  etcdserverpb::RangeRequest get;
  get.set_key(key);
  etcdserverpb::RangeResponse found;
  KEELSON_RETURN_IF_ERROR(server.call(get, found));
  return found.kvs().empty() ? 0 : std::ssize(key) + std::ssize(found.kvs(0).value());
}

absl::Status forecast_quotas(const migrate::State& past, const Plan& plan, bool removals_make_room,
                             Server& server) {
  std::vector<std::string> keys;
  for (const Step& step : plan.steps) {
    if (step.writes_value()) keys.push_back(step.key);
  }
  QuotaForecast forecast;
  KEELSON_RETURN_IF_ERROR(forecast.fetch(keys, server));
  if (forecast.empty()) return absl::OkStatus();
  for (const Step& step : plan.steps) {
    if (step.action != Action::kRemove || !removals_make_room) continue;
    KEELSON_ASSIGN_OR_RETURN(const int64_t old_bytes, size_in_server(step.key, server));
    forecast.resize(step.key, old_bytes, 0);
  }
  for (const std::string& key : keys) {
    KEELSON_ASSIGN_OR_RETURN(const int64_t old_bytes, size_in_server(key, server));
    KEELSON_RETURN_IF_ERROR(past.each_key({key, ""}, [&](const model::KeyValue& kv) {
      forecast.resize(key, old_bytes, std::ssize(key) + std::ssize(kv.value));
      return false;
    }));
  }
  return forecast.status();
}

absl::StatusOr<etcdserverpb::AlarmResponse> list_alarms(Server& server) {
  etcdserverpb::AlarmResponse out;
  KEELSON_RETURN_IF_ERROR(server.call(etcdserverpb::AlarmRequest(), out));
  return out;
}

// NOSPACE lets deletions through.
absl::Status judge_alarms(const etcdserverpb::AlarmResponse& active, bool has_puts) {
  for (const etcdserverpb::AlarmMember& each : active.alarms()) {
    if (each.alarm() == etcdserverpb::CORRUPT) {
      return absl::FailedPreconditionError(
          "the store has the CORRUPT alarm, and takes no writes; nothing was written: see "
          "recovery.md");
    }
    if (each.alarm() == etcdserverpb::NOSPACE && has_puts) {
      return absl::ResourceExhaustedError(
          "the store has the NOSPACE alarm (database space exceeded); nothing was written: make "
          "room, and repeat the command once the alarm is cleared");
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status check_store_takes(const migrate::State& past, const Plan& plan, WriteStyle style,
                               Server& server, std::vector<std::string>& warnings) {
  const auto is_skip = [](const Step& step) { return step.action == Action::kSkip; };
  if (std::ranges::all_of(plan.steps, is_skip)) return absl::OkStatus();
  const bool has_puts =
      style.pause != nullptr || std::ranges::any_of(plan.steps, &Step::writes_value);
  // A user who may write these keys need not be root, so either question may be refused.
  const absl::StatusOr<etcdserverpb::AlarmResponse> alarms = list_alarms(server);
  if (alarms.ok()) {
    KEELSON_RETURN_IF_ERROR(judge_alarms(*alarms, has_puts));
  } else {
    warnings.push_back("the alarms were not checked: " + base::error_text(alarms.status()));
  }
  absl::Status fits = forecast_quotas(past, plan, style.removals_make_room, server);
  if (absl::IsResourceExhausted(fits)) return fits;
  if (!fits.ok())
    warnings.push_back("the prefix quotas were not checked: " + base::error_text(fits));
  return absl::OkStatus();
}

absl::StatusOr<std::string> revision_warning(Revision point, const std::string& key,
                                             Server& server) {
  KEELSON_ASSIGN_OR_RETURN(const Revision revision, server.revision(key));
  if (revision >= point) return "";
  return absl::StrCat("the server's revision ", revision, " is lower than the backup's ", point,
                      ", so a watch that resumes from the old store would miss changes without an "
                      "error; restart every client of these keys, including kubelets and "
                      "controllers, or first bump the revision (see undo.md)");
}

}  // namespace keelson::undo
