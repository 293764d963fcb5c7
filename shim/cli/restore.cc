#include "shim/cli/restore.h"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>

#include "absl/strings/str_format.h"
#include "backends/transfer/backup/restore/key_checks.h"
#include "shim/cli/backup_access.h"
#include "shim/cli/backup_report.h"
#include "shim/cli/columns.h"
#include "shim/cli/endpoint.h"
#include "shim/cli/json_text.h"
#include "shim/cli/output.h"
#include "shim/cli/restore_flags.h"
#include "shim/cli/store_access.h"
#include "shim/client/etcd_channel.h"

namespace keelson::cli {

namespace {

using backup::KeyOutcome;

void print_notes(const std::vector<std::string>& notes) {
  for (const std::string& note : notes) print_message("note: " + note);
}

std::string point_text(const backup::RestoreReport& point) {
  return absl::StrFormat("revision %d of timeline %s: cluster %s at %s", point.revision,
                         point.timeline, cluster_text(point.timeline),
                         backup::time_text(point.time));
}

nlohmann::ordered_json point_json(const backup::RestoreReport& report) {
  return {{"cluster", cluster_text(report.timeline)},
          {"timeline", report.timeline},
          {"revision", report.revision},
          {"time", backup::time_text(report.time)},
          {"full", report.full_path},
          {"changes", report.segments},
          {"notes", report.notes}};
}

std::string restored_text(const RestoreFlags& flags, const backup::RestoreReport& point,
                          const migrate::Fingerprint& store) {
  std::string out = absl::StrFormat("Restored %s.\nWrote and verified %s: %s.\n", point_text(point),
                                    shown(flags.destination.to), describe(store));
  if (point.encrypted) out += "The data is encrypted: start the server with --encryption-config.\n";
  if (!flags.source.several_members) return out;
  const std::optional<absl::Time>& time = flags.source.target.time;
  return out +
         absl::StrFormat("Restore the other members with --timeline=%s %s --bump-revision=%d\n",
                         point.timeline,
                         time ? "--to-time=" + backup::time_text(*time)
                              : "--to-revision=" + std::to_string(point.revision),
                         point.bump);
}

absl::Status restore_store(const RestoreFlags& flags, BackupAccess& access, bool json,
                           backup::RestoreReport& point) {
  migrate::Report report;
  const absl::Status status = migrate::migrate(
      std::make_unique<backup::BackupSource>(access.reader(), flags.source, point),
      flags.destination, access.runtime().parts(), report_progress(access.progress()), report);
  access.progress().end();
  KEELSON_RETURN_IF_ERROR(status);
  point.notes.insert(point.notes.end(), report.notes.begin(), report.notes.end());
  print_notes(point.notes);
  nlohmann::ordered_json result = point_json(point);
  result["store_revision"] = report.destination.revision;
  result["keys"] = report.destination.keys;
  result["encrypted"] = point.encrypted;
  print_result(json ? json_line(result) : restored_text(flags, point, report.destination));
  return absl::OkStatus();
}

// Lists the keys that differ as they are handled, and then the totals.
class KeyReport {
 public:
  KeyReport(bool json, const backup::KeyOptions& options)
      : json_(json), dry_run_(options.dry_run), prune_(options.prune) {}

  void add(std::string_view key, KeyOutcome outcome) {
    const auto index = static_cast<size_t>(outcome);
    ++counts_[index];
    if (outcome == KeyOutcome::kUnchanged) return;
    if (json_) keys_.push_back({{"key", escaped(key)}, {"action", kActions[index]}});
    if (!json_) print_result(absl::StrFormat("%-9s %s\n", kActions[index], escaped(key)));
  }

  absl::Status finish(const backup::RestoreReport& point) const {
    nlohmann::ordered_json result = point_json(point);
    result["dry_run"] = dry_run_;
    std::string totals;
    for (size_t i = 0; i < counts_.size(); ++i) {
      if (i == static_cast<size_t>(KeyOutcome::kDeleted) && !prune_) continue;
      result[kActions[i]] = counts_[i];
      totals += absl::StrFormat("%s%s %d", i == 0 ? "" : ", ", kActions[i], counts_[i]);
    }
    result["keys"] = keys_;
    print_result(json_ ? json_line(result)
                       : absl::StrFormat("From revision %d: %s.%s\n", point.revision, totals,
                                         dry_run_ ? " Dry run: nothing was written." : ""));
    if (counts_[static_cast<size_t>(KeyOutcome::kConflict)] == 0) return absl::OkStatus();
    return absl::AbortedError("clients changed some keys meanwhile; repeat to replace them");
  }

 private:
  static constexpr std::array<const char*, 6> kActions = {"create", "replace",  "unchanged",
                                                          "skip",   "conflict", "delete"};
  const bool json_, dry_run_, prune_;
  std::array<size_t, kActions.size()> counts_ = {};
  nlohmann::ordered_json keys_ = nlohmann::ordered_json::array();
};

void warn_about_siblings(const std::string& prefix, const std::vector<std::string>& keys) {
  const auto sibling = std::ranges::find_if(keys, [&](const std::string& key) {
    return key.starts_with(prefix) && key.size() > prefix.size() && key[prefix.size()] != '/';
  });
  if (prefix.ends_with('/') || sibling == keys.end() || std::ranges::count(keys, prefix) == 0)
    return;
  print_message("warning: --prefix also matches " + escaped(*sibling) +
                "; --only-key selects one key");
}

// Checks what can be known before the first write, and returns the keys to delete.
absl::StatusOr<std::vector<backup::ExtraKey>> prepare(const migrate::State& state,
                                                      const std::vector<std::string>& keys,
                                                      const backup::KeyOptions& options,
                                                      model::Channel& server,
                                                      backup::RestoreReport& point) {
  const auto warn = [&](const std::string& text) {
    print_message("warning: " + text);
    point.notes.push_back(text);
  };
  KEELSON_ASSIGN_OR_RETURN(const std::string lower,
                           backup::revision_warning(point.revision, keys.front(), server));
  if (!lower.empty()) warn(lower);
  std::vector<backup::ExtraKey> extra;
  if (options.prune) {
    KEELSON_ASSIGN_OR_RETURN(extra, backup::find_extra_keys(keys, options, server));
  }
  const absl::Status fits = backup::check_quotas(state, keys, extra, options, server);
  if (absl::IsResourceExhausted(fits)) return fits;
  // A user who may write these keys need not be root.
  if (!fits.ok()) warn("the prefix quotas were not checked: " + base::error_text(fits));
  return extra;
}

absl::Status restore_keys(const FlagValues& values, const RestoreFlags& flags, BackupAccess& access,
                          backup::RestoreReport& point) {
  constexpr base::Duration kRequestTimeout = std::chrono::minutes(1);
  KEELSON_ASSIGN_OR_RETURN(const client::Target target,
                           endpoint_target(values, EndpointUse::kOverwrite));
  const std::unique_ptr<migrate::State> state = migrate::make_state(
      flags.destination, access.runtime().parts(), report_progress(access.progress()), false);
  KEELSON_RETURN_IF_ERROR(
      access.finish(backup::BackupSource(access.reader(), flags.source, point).load(*state)));
  state->settle();
  print_message("Restoring from " + point_text(point) + ".");
  print_notes(point.notes);
  KEELSON_ASSIGN_OR_RETURN(const auto keys, backup::select_keys(*state, *flags.keys));
  for (const std::string& prefix : flags.keys->prefixes) warn_about_siblings(prefix, keys);
  KEELSON_ASSIGN_OR_RETURN(const auto server, client::dial_to(target)(kRequestTimeout));
  KEELSON_ASSIGN_OR_RETURN(const auto extra, prepare(*state, keys, *flags.keys, *server, point));
  KeyReport report(wants_json(values), *flags.keys);
  KEELSON_RETURN_IF_ERROR(backup::restore_keys(*state, {keys, extra}, *flags.keys, *server,
                                               std::bind_front(&KeyReport::add, &report)));
  return report.finish(point);
}

}  // namespace

absl::Status run_restore(const FlagValues& values) {
  KEELSON_ASSIGN_OR_RETURN(RestoreFlags flags, parse_restore_flags(values, process_environment));
  BackupAccess access;
  KEELSON_RETURN_IF_ERROR(access.open(values, true));
  KEELSON_RETURN_IF_ERROR(configure_access(flags.destination, {}));
  constexpr int kAttempts = 3;
  for (int attempt = 1;; ++attempt) {
    backup::RestoreReport point;
    absl::Status status = flags.keys ? restore_keys(values, flags, access, point)
                                     : restore_store(flags, access, wants_json(values), point);
    if (!point.expired || attempt == kAttempts) return status;
    print_message("note: " + base::error_text(status) + "; starting again");
  }
}

}  // namespace keelson::cli
