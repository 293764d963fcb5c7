#include "backends/transfer/backup/server/member_state.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/base/digest.h"
#include "api/base/read_small_file.h"
#include "api/base/replace_file.h"
#include "api/base/status.h"
#include "backends/contract/formats/backup_state_file.h"
#include "backends/contract/revision_bump.h"

namespace keelson::backup {

namespace {

nlohmann::json missing_to_json(const MissingWrites& missing) {
  return {{"timeline", missing.timeline},
          {"revision", missing.revision},
          {"time_ms", absl::ToUnixMillis(missing.time)},
          {"heartbeats", missing.heartbeats},
          {"refuse_from_ms", absl::ToUnixMillis(std::max(missing.warn_from, absl::UnixEpoch()))}};
}

MissingWrites missing_from_json(const nlohmann::json& json) {
  return {json.at("timeline").get<std::string>(), json.at("revision").get<Revision>(),
          absl::FromUnixMillis(json.at("time_ms").get<int64_t>()),
          json.at("heartbeats").get<uint64_t>(),
          absl::FromUnixMillis(json.at("refuse_from_ms").get<int64_t>())};
}

}  // namespace

MemberState::MemberState(std::string folder, const std::string& url, const base::Runtime& runtime)
    : folder_(std::move(folder)),
      path_(folder_ + "/" + std::string(backends::kBackupStateFile)),
      url_checksum_(base::crc32c(0, url)),
      runtime_(runtime) {
  if (folder_.empty() || !runtime_.files.exists(path_)) return;
  const absl::Status loaded = load();
  if (loaded.ok()) return;
  KEELSON_LOG(runtime_.logger, kWarn, "cannot read the state of the backups; starting without it",
              {"path", path_}, {"error", base::error_text(loaded)});
}

absl::Status MemberState::load() {
  KEELSON_ASSIGN_OR_RETURN(const std::string text, base::read_small_file(runtime_.files, path_));
  try {
    const nlohmann::json json = nlohmann::json::parse(text);
    if (json.at("url_checksum").get<uint32_t>() != url_checksum_) return absl::OkStatus();
    json.at("timeline").get_to(timeline_);
    json.at("chosen_by_operator").get_to(chosen_by_operator_);
    refused_ = {ClusterId(json.at("cluster_id").get<uint64_t>()),
                json.at("revision").get<Revision>()};
    for (const nlohmann::json& each : json.at("missing"))
      missing_.push_back(missing_from_json(each));
  } catch (const nlohmann::json::exception&) {
    return absl::DataLossError("the file is malformed");
  }
  return absl::OkStatus();
}

void MemberState::save() {
  if (folder_.empty()) return;
  nlohmann::json json = {{"url_checksum", url_checksum_},
                         {"timeline", timeline_},
                         {"chosen_by_operator", chosen_by_operator_},
                         {"cluster_id", refused_.cluster.value()},
                         {"revision", refused_.revision},
                         {"missing", nlohmann::json::array()}};
  for (const MissingWrites& each : missing_) json["missing"].push_back(missing_to_json(each));
  base::FileSystem& files = runtime_.files;
  absl::Status saved =
      files.exists(folder_) ? absl::OkStatus() : base::make_folders(files, folder_);
  if (saved.ok()) saved = base::replace_file(files, path_, 0600, json.dump() + "\n");
  if (saved.ok()) saved = files.sync_dir(folder_);
  if (saved.ok()) return;
  KEELSON_LOG(runtime_.logger, kWarn,
              "cannot save the state of the backups; a wrong destination may go unnoticed after a "
              "restart",
              {"path", path_}, {"error", base::error_text(saved)});
}

void MemberState::set_timeline(const std::string& timeline) {
  if (timeline == timeline_ && !chosen_by_operator_) return;
  timeline_ = timeline;
  chosen_by_operator_ = false;
  save();
}

void MemberState::set_chosen_by_operator() {
  chosen_by_operator_ = true;
  missing_.clear();
  save();
}

std::vector<MissingWrites> MemberState::missing_in(const UnservedStore& store) const {
  const Revision advance = store.revision - refused_.revision;
  // Only an operator bumps a store that was refused.
  const bool was_bumped = advance >= backends::kDefaultBump;
  if (store.cluster != refused_.cluster || advance < 0 || was_bumped) return {};
  std::vector<MissingWrites> missing = missing_;
  // The right disk is back.
  std::erase_if(missing, [&](const MissingWrites& each) {
    return refused_.revision < each.revision && each.revision <= store.revision;
  });
  return missing;
}

void MemberState::set_missing(const UnservedStore& store, std::vector<MissingWrites> missing) {
  if (missing.empty() && missing_.empty()) return;
  refused_ = store;
  missing_ = std::move(missing);
  save();
}

}  // namespace keelson::backup
