// Whether the member has the speed and the room that it needs: fsync, memory, quota, compaction
// and disk.
#include <algorithm>
#include <cmath>

#include "absl/strings/str_cat.h"
#include "api/base/file.h"
#include "api/base/size_text.h"
#include "api/base/status.h"
#include "shim/diagnostics/doctor/checks.h"
#include "shim/diagnostics/text.h"

namespace keelson::diagnostics {

namespace {

using enum Severity;

// In seconds; each is a bound of the histogram. A commit in PostgreSQL includes the network.
constexpr double kSlowFsync = 0.016, kSlowCommit = 0.064, kVerySlowCommit = 0.512;
// An idle member commits so rarely that one outlier would be its 99th percentile.
constexpr int64_t kMinSlowCommits = 5;

constexpr int64_t kWarningPercent = 80, kCriticalPercent = 95;
// For the WAL, which grows by two segments of 64 MB at once.
constexpr int64_t kMinFreeBytes = int64_t{256} << 20, kLowFreeBytes = int64_t{1} << 30;

// History of either size is worth a warning if nothing compacts it.
constexpr int64_t kMuchHistoryRevisions = 10'000;
constexpr double kMuchHistoryBytes = 64 << 20;
constexpr base::Duration kCompactionOverdue = std::chrono::hours(25);  // allows for a daily job
// A retention that no store reaches, such as a duration that was read as a number of revisions.
constexpr int64_t kEndlessRevisions = 1'000'000'000;

std::string format_seconds(double seconds) {
  return format_duration(
      std::chrono::duration_cast<base::Duration>(std::chrono::duration<double>(seconds)));
}

std::string format_quantile(const Latencies& latencies, double share) {
  const Quantile quantile = latencies.quantile(share).value_or(Quantile());
  if (std::isfinite(quantile.at_most)) return "at most " + format_seconds(quantile.at_most);
  return "over " + format_seconds(quantile.estimate);
}

bool often_slower(const Latencies& latencies, double seconds) {
  const int64_t slow = latencies.slower_than(seconds);
  return slow >= kMinSlowCommits && slow * 100 > latencies.count();
}

void check_fsync(const Facts& facts, Check check) {
  const base::BackendTraits backend = base::traits(facts.settings.backend);
  if (!backend.durable) {
    return check.add(kInfo, "The memory backend loses all data when the server stops.",
                     "Use another --backend for data that matters.");
  }
  const bool remote = backend.remote;
  if (facts.settings.unsafe_no_fsync && !remote) {
    return check.add(kCritical, "fsync is disabled, so a power failure can corrupt the data.",
                     "Remove --unsafe-no-fsync, unless this is a test.");
  }
  const Latencies& commits = facts.commits;
  std::string summary = counted(commits.count(), backend.raft ? "WAL fsync" : "commit") +
                        " in the last " + format_duration(commits.window);
  if (commits.count() == 0) return check.ok(summary + ".");
  summary += ": the median took " + format_quantile(commits, 0.5) + ", the 99th percentile " +
             format_quantile(commits, 0.99) + ".";
  if (!often_slower(commits, remote ? kSlowCommit : kSlowFsync)) return check.ok(summary);
  check.add(often_slower(commits, kVerySlowCommit) ? kCritical : kWarning, summary,
            remote ? "Every write waits for a commit. Check the database's disk, its synchronous "
                     "standbys and the network to it."
            : facts.members.size() > 1
                ? "Writes wait for this disk whenever a quorum needs it. Use an SSD that nothing "
                  "else writes to."
                : "Every write waits for the disk. Use an SSD that nothing else writes to.");
}

struct LimitText {
  const char *measure, *name, *remedy;
};
constexpr LimitText kMemoryText = {"The data's memory", "memory limit",
                                   "add memory (--memory-limit-bytes). Values count too while they "
                                   "cannot be written to disk; the log then says why"};
constexpr LimitText kQuotaText = {"The database size", "quota", "raise --quota-backend-bytes"};

void check_limit(int64_t used, int64_t limit, const LimitText& text, Check check) {
  const std::string uses = absl::StrCat(text.measure, " is ", base::format_bytes(used));
  if (limit <= 0) return check.ok(uses + "; there is no " + text.name + ".");
  const int64_t percent = used * 100 / limit;
  const std::string summary = absl::StrCat(uses, ", ", percent, "% of the ", text.name, " of ",
                                           base::format_bytes(limit), ".");
  if (percent < kWarningPercent) return check.ok(summary);
  check.add(percent < kCriticalPercent ? kWarning : kCritical, summary,
            absl::StrCat("At 100%, puts are rejected. Run `keelson inspect`: compact if much is "
                         "history, and otherwise delete keys or ",
                         text.remedy, "."));
}

void check_compaction(const Facts& facts, Check check) {
  const MemberSettings& settings = facts.settings;
  const model::StoreStatus& status = facts.status;
  const bool ever = status.compact_revision > 0;
  const int64_t kept = status.revision - (ever ? status.compact_revision : 0);
  const std::string summary =
      (ever ? absl::StrCat("The store was last compacted at revision ", status.compact_revision)
            : "The store has never been compacted") +
      ", and keeps " + counted(kept, "revision") + ".";
  if (settings.compaction_period.count() > 0) {
    return check.ok(summary + " Automatic compaction retains " +
                    format_duration(settings.compaction_period) + ".");
  }
  if (settings.compaction_revisions > 0 && settings.compaction_revisions < kEndlessRevisions) {
    return check.ok(summary + " Automatic compaction retains " +
                    counted(settings.compaction_revisions, "revision") + ".");
  }
  // An estimate without a scan: one version per revision, all of the same size.
  const int64_t history = std::max<int64_t>(ever ? kept : kept - 1 - status.keys, 0);
  const double share =
      static_cast<double>(history) / static_cast<double>(history + status.keys + 1);
  const bool much = history >= kMuchHistoryRevisions ||
                    share * static_cast<double>(status.db_size_in_use) >= kMuchHistoryBytes;
  if (ever && !(much && facts.since_compaction >= kCompactionOverdue)) return check.ok(summary);
  check.add(much ? kWarning : kInfo,
            ever ? summary + " That was over " + format_duration(facts.since_compaction) + " ago."
                 : summary,
            "History grows until the store is full. Set --auto-compaction-retention, for example "
            "to 1h, unless a client compacts: kube-apiserver starts within 10 minutes.");
}

void check_disk(const Facts& facts, const DiskFacts& disk, Check& check) {
  if (!disk.free_bytes.ok()) {
    return check.add(kWarning,
                     "The free space is unknown: " + base::error_text(disk.free_bytes.status()),
                     "Check that " + disk.directory + " exists and is mounted.");
  }
  if (*disk.free_bytes == base::FileSystem::kUnlimitedBytes)
    return check.ok(disk.directory + " is on a file system that reports no size.");
  // The database file may grow to 1.5 times its rows.
  const bool grows = disk.holds_checkpoint && base::traits(facts.settings.backend).raft;
  const int64_t rows = facts.status.db_size_in_use;
  const int64_t growth = grows ? std::max<int64_t>(rows + rows / 2 - facts.file_bytes, 0) : 0;
  const auto free = static_cast<int64_t>(*disk.free_bytes);
  std::string summary = disk.directory + " has " + base::format_bytes(free) + " free.";
  if (grows) {
    summary += " The database file takes " + base::format_bytes(facts.status.db_size) +
               ", of which " + base::format_bytes(rows) + " are in use.";
  }
  // A member that falls behind receives a snapshot beside its own file.
  const int64_t snapshot = grows && facts.members.size() > 1 ? rows + rows / 8 : 0;
  const int64_t wanted = growth + snapshot + kLowFreeBytes;
  if (free >= wanted) return check.ok(summary);
  if (free < snapshot)
    summary +=
        " The leader's snapshot would not fit, so this member may not catch up after a stop.";
  check.add(free < kMinFreeBytes ? kCritical : kWarning, summary,
            "Keep " + base::format_bytes(wanted) +
                " free: grow the disk or remove other files, but none of Keelson's.");
}

}  // namespace

void check_storage(const Facts& facts, std::vector<Finding>& out) {
  check_fsync(facts, {out, "fsync"});
  check_limit(facts.memory_bytes, facts.settings.memory_limit_bytes, kMemoryText, {out, "memory"});
  check_limit(facts.status.db_size_in_use, facts.settings.quota_bytes, kQuotaText, {out, "quota"});
  check_compaction(facts, {out, "compaction"});
  Check disks(out, "disk");
  if (facts.disk_full) {
    disks.add(kCritical, "The disk is full, so this member rejects writes.",
              "Free space, but delete none of Keelson's files. Writes then resume by themselves.");
  }
  if (facts.disk_stalled) {
    disks.add(kCritical, "The disk has stalled, so this member does not count towards a quorum.",
              "Check the volume and the kernel log. Stop no other member meanwhile.");
  }
  for (const DiskFacts& disk : facts.disks) check_disk(facts, disk, disks);
}

}  // namespace keelson::diagnostics
