#include "cli/commands/backup_prune.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "api/base/duration_text.h"
#include "api/base/utf8.h"
#include "backends/transfer/backup/reader/timeline_choice.h"
#include "backends/transfer/backup/server/pruner.h"
#include "cli/commands/backup_access.h"
#include "cli/commands/backup_dismiss.h"
#include "cli/commands/json_text.h"
#include "cli/commands/output.h"
#include "shim/os/system.h"

namespace keelson::cli {

namespace {

using backup::Timeline;

absl::StatusOr<backup::Retention> parse_retention(const FlagValues& flags) {
  backup::Retention out;
  if (flags.is_set("backup-retention-count") &&
      !absl::SimpleAtoi(flags.text("backup-retention-count"), &out.count))
    return usage_error("--backup-retention-count must be a number of full backups, such as 30");
  if (!flags.is_set("backup-retention-age")) return out;
  const std::optional<base::Duration> age =
      base::parse_duration(flags.text("backup-retention-age"));
  if (!age || (*age != base::Duration(0) && *age < std::chrono::seconds(1)))
    return usage_error(
        "--backup-retention-age must be a duration of 1s or more, such as 168h or 7d");
  out.age = absl::FromChrono(*age);
  return out;
}

class PruneRun {
 public:
  PruneRun(BackupAccess& access, const FlagValues& flags)
      : objects_(access.reader().objects()),
        runtime_(access.runtime().base()),
        dry_run_(flags.boolean("dry-run")),
        json_(wants_json(flags)) {}

  absl::Status apply_limits(const std::string& only, const backup::Retention& limits) {
    KEELSON_ASSIGN_OR_RETURN(const auto timelines, backup::load_timelines(objects_, only));
    KEELSON_ASSIGN_OR_RETURN(const Timeline* timeline, backup::choose_timeline(timelines, {}));
    backup::RetentionRules rules{limits, {}};
    if (limits.age != absl::ZeroDuration()) KEELSON_RETURN_IF_ERROR(timeline->head.status());
    if (timeline->head.ok())
      rules.age = backup::BackupAge::at(backup::wall_time(runtime_.clock), *timeline->head);
    for (const Timeline& other : timelines) {
      if (&other != timeline)
        print_message("note: kept another timeline; to delete it, pass --remove-timeline=" +
                      other.name);
    }
    backup::Pruner pruner = make_pruner(timeline->name);
    KEELSON_RETURN_IF_ERROR(pruner.prune_fulls(rules));
    const absl::Status status = pruner.prune_segments();
    segments_ += pruner.deleted_segments();
    return status;
  }

  // Checks all of them before it deletes any.
  absl::Status remove_timelines(const std::vector<std::string>& names) {
    KEELSON_ASSIGN_OR_RETURN(const auto timelines, backup::load_timelines(objects_, ""));
    for (const std::string& name : names) {
      KEELSON_ASSIGN_OR_RETURN(const auto named, backup::load_timelines(objects_, name));
      KEELSON_RETURN_IF_ERROR(backup::check_removable(timelines, name, names));
      KEELSON_RETURN_IF_ERROR(check_not_missed(name, names));
      KEELSON_RETURN_IF_ERROR(check_stopped(named.front()));
    }
    for (const std::string& name : names) {
      backup::Pruner pruner = make_pruner(name);
      KEELSON_RETURN_IF_ERROR(pruner.remove_timeline());
      segments_ += pruner.deleted_segments();
      timelines_.push_back(name);
    }
    return absl::OkStatus();
  }

  bool has_deleted() const { return !fulls_.empty() || segments_ > 0; }

  std::string report() const {
    if (json_) {
      return json_line({{"dry_run", dry_run_},
                        {"full", fulls_},
                        {"changes", segments_},
                        {"timelines", timelines_}});
    }
    std::string out;
    for (const std::string& path : fulls_) out += "delete " + base::printable(path) + "\n";
    return out +
           absl::StrFormat("Full backups: %d. Files of changes: %d. Timelines: %d. %s\n",
                           fulls_.size(), segments_, timelines_.size(),
                           dry_run_ ? "Dry run: nothing was deleted." : "These were deleted.");
  }

 private:
  backup::Pruner make_pruner(const std::string& timeline) {
    return {objects_, runtime_.digests, timeline, {dry_run_, [this](const std::string& path) {
                                                     fulls_.push_back(path);
                                                   }}};
  }

  // A script that removes old timelines must not take the only copy of writes with it.
  absl::Status check_not_missed(const std::string& name, const std::vector<std::string>& removed) {
    KEELSON_ASSIGN_OR_RETURN(const auto lacking, timelines_that_lack(objects_, name));
    for (const std::string& other : lacking) {
      if (std::ranges::count(removed, other) > 0) continue;
      return absl::FailedPreconditionError(absl::StrFormat(
          "cannot remove %s: it has writes that the store of %s lacks; if you no longer need "
          "them, first run `keelson backup dismiss --timeline=%s`",
          name, other, name));
    }
    return absl::OkStatus();
  }

  // A writer that was killed is still named in the head, so the head is watched for a heartbeat.
  absl::Status check_stopped(const Timeline& timeline) {
    constexpr base::Duration kPoll = std::chrono::milliseconds(250);
    if (!timeline.head.ok() || timeline.head->writer_id.empty()) return absl::OkStatus();
    const absl::Duration silence = 2 * timeline.head->interval + absl::Seconds(2);
    if (silence > absl::Seconds(30)) {
      if (backup::wall_time(runtime_.clock) > timeline.head->time + silence)
        return absl::OkStatus();
      return absl::FailedPreconditionError(
          timeline.name + " may still be written by " + timeline.head->writer_name +
          "; stop that server first, or if it has failed, try again in " +
          absl::FormatDuration(silence));
    }
    for (absl::Duration waited; waited < silence; waited += absl::FromChrono(kPoll)) {
      os::sleep(kPoll);
      KEELSON_ASSIGN_OR_RETURN(const backup::Head head, backup::read_head(objects_, timeline.name));
      if (head.heartbeats == timeline.head->heartbeats) continue;
      return absl::FailedPreconditionError(timeline.name + " is being written by " +
                                           head.writer_name + "; stop that server first");
    }
    return absl::OkStatus();
  }

  objects::ObjectStore& objects_;
  const base::Runtime runtime_;
  const bool dry_run_, json_;
  std::vector<std::string> fulls_, timelines_;
  size_t segments_ = 0;
};

}  // namespace

absl::Status run_backup_prune(const FlagValues& flags) {
  KEELSON_ASSIGN_OR_RETURN(const backup::Retention limits, parse_retention(flags));
  const std::vector<std::string> names = flags.all("remove-timeline");
  const bool has_limits =
      flags.is_set("backup-retention-count") || flags.is_set("backup-retention-age");
  if (std::ranges::count(names, "") > 0) return usage_error("--remove-timeline must not be empty");
  if (!names.empty() && (has_limits || flags.is_set("timeline")))
    return usage_error("--remove-timeline cannot be used with --timeline or retention limits");
  BackupAccess access;
  KEELSON_RETURN_IF_ERROR(access.open(flags, false));
  if (names.empty() && !has_limits) {
    print_message(
        "note: without --backup-retention-count, --backup-retention-age or --remove-timeline, only "
        "files that no restore needs are deleted");
  }
  PruneRun run(access, flags);
  const absl::Status status = names.empty() ? run.apply_limits(flags.text("timeline"), limits)
                                            : run.remove_timelines(names);
  if (status.ok() || run.has_deleted()) print_result(run.report());
  return access.finish(status);
}

}  // namespace keelson::cli
