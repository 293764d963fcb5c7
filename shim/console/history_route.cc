#include "shim/console/history_route.h"

#include <algorithm>
#include <deque>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/base/status.h"
#include "backends/transfer/history/backup_changes.h"
#include "backends/transfer/history/row_json.h"
#include "shim/console/store_past.h"

namespace keelson::console {
namespace {

constexpr size_t kMaxHistoryRows = 500;
constexpr Revision kMaxStoreRevisions = 200'000;

absl::StatusOr<history::HistoryOptions> parse_history_query(const RouteCall& call) {
  history::HistoryOptions out{.selection = {call.sources.undo.storage_root},
                              .every_change = call.query.has("all")};
  const std::pair<const char*, std::vector<std::string>*> lists[] = {
      {"namespace", &out.selection.namespaces},
      {"resource", &out.selection.types},
      {"name", &out.selection.names},
      {"prefix", &out.selection.prefixes}};
  for (const auto& [name, list] : lists) {
    KEELSON_ASSIGN_OR_RETURN(std::string value, key_parameter(call.query, name));
    if (!value.empty()) list->push_back(std::move(value));
  }
  return out;
}

JsonOrError list_changes(const Sources& sources, history::ChangeSource& source,
                         const history::HistoryOptions& options) {
  std::deque<history::Row> newest;
  size_t count = 0;
  const auto keep = [&](const history::Row& row) {
    ++count;
    newest.push_front(row);
    if (newest.size() > kMaxHistoryRows) newest.pop_back();
  };
  KEELSON_ASSIGN_OR_RETURN(
      const history::HistoryReport report,
      history::read_history(source, options, history::ValueReader(nullptr), keep));
  Json out = history::report_json(report);
  out["source"] = source.name();
  out["count"] = count;
  out["changes"] = Json::array();
  for (const history::Row& row : newest) {
    out["changes"].push_back(
        Json(history::row_json(row, {options.selection.root, sources.undo.flags})));
  }
  return out;
}

backup::Unwrap unwrap_with(const crypt::KeyManager& key_manager) {
  // Each segment has the keyring, and a KMS plugin must not be called for each.
  auto known = std::make_shared<std::map<std::string, backup::KeysOrError>>();
  return [&key_manager, known](const crypt::Keyring& keyring, const std::string&) {
    const auto [keys, is_new] = known->try_emplace(crypt::encode(keyring));
    if (!is_new) return keys->second;
    absl::StatusOr<crypt::Keys> unwrapped = key_manager.unwrap_exported(keyring);
    if (!unwrapped.ok()) return keys->second = absl::FailedPreconditionError("a key is lacking");
    return keys->second = std::make_shared<const crypt::Keys>(*std::move(unwrapped));
  };
}

}  // namespace

absl::StatusOr<objects::ObjectStore*> HistoryRoute::destination(const Sources& sources) {
  const base::Lock lock(mutex_);
  if (stopped_) return store_status(model::Error::kStopped);
  if (destination_ == nullptr) {
    KEELSON_ASSIGN_OR_RETURN(destination_, sources.undo.open_backups());
  }
  return destination_.get();
}

JsonOrError HistoryRoute::read(const RouteCall& call) {
  constexpr int64_t kMaxHours = 24 * 366;
  const Sources& sources = call.sources;
  KEELSON_ASSIGN_OR_RETURN(history::HistoryOptions options, parse_history_query(call));
  KEELSON_ASSIGN_OR_RETURN(const int64_t hours, number_parameter(call.query, "hours"));
  const base::Lock one_at_a_time(reading_);
  const model::BackupStatus backups = sources.backups.status();
  if (backups.full.empty()) {
    return list_changes(sources, *make_store_past(sources.store, call.waiter, kMaxStoreRevisions),
                        options);
  }
  const base::Runtime& runtime = sources.runtime;
  options.since =
      backup::wall_time(runtime.clock) - absl::Hours(std::clamp<int64_t>(hours, 1, kMaxHours));
  KEELSON_ASSIGN_OR_RETURN(objects::ObjectStore* const objects, destination(sources));
  // A server has no memory or disk to spare for more files, or for a copy of a full backup.
  backup::BackupReader reader(
      *objects, runtime,
      {.encryption = {}, .parallel_downloads = 2, .unwrap = unwrap_with(sources.key_manager)});
  history::BackupChanges changes(
      reader, {.timeline = backups.timeline, .with_base = false, .since = *options.since});
  return list_changes(sources, changes, options);
}

void HistoryRoute::stop() {
  const base::Lock lock(mutex_);
  stopped_ = true;
  if (destination_ != nullptr) destination_->cancel();
}

}  // namespace keelson::console
