// Deletes files of a timeline, for the server's retention and for `keelson backup prune`. Nothing
// else deletes a backup. It only touches files that have Keelson's names. One thread; the calls
// block on the destination. A file that cannot be deleted fails the call, after the others are.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "api/base/digest.h"
#include "backends/transfer/backup/server/retention.h"

namespace keelson::backup {

class Pruner {
 public:
  struct Options {
    bool dry_run = false;
    // Called for each full backup that is deleted, with the path of its snapshot.
    std::function<void(const std::string&)> on_full = [](const std::string&) {};
    // Once this is false, the remaining segments are left for a later call.
    std::function<bool()> proceed = [] { return true; };
  };
  // `objects` and `digests` must outlive it.
  Pruner(objects::ObjectStore& objects, base::Digests& digests, std::string timeline,
         Options options)
      : objects_(objects),
        digests_(digests),
        timeline_(std::move(timeline)),
        options_(std::move(options)) {}

  // Keeps the newest full backup that is intact. That is `verified` if the caller has just read it
  // back; otherwise it is found by downloading, but only if there is a backup to delete.
  absl::Status prune_fulls(const RetentionRules& rules,
                           std::optional<FullName> verified = std::nullopt);
  // Deletes the segments that the full backups no longer need, and abandoned uploads.
  // REQUIRES: prune_fulls() succeeded.
  absl::Status prune_segments();
  absl::Status remove_timeline();

  bool has_expired_fulls() const { return !plan_.expired.empty(); }
  size_t deleted_segments() const { return deleted_segments_; }

 private:
  absl::StatusOr<std::optional<FullName>> find_verified(const std::vector<FullEntry>& fulls,
                                                        const RetentionRules& rules);
  absl::Status remove(const std::string& path);
  absl::Status remove_fulls(const std::vector<FullEntry>& fulls);
  absl::Status remove_segments(const std::vector<SegmentName>& segments);
  absl::Status abort_uploads(absl::Duration age);

  objects::ObjectStore& objects_;
  base::Digests& digests_;
  const std::string timeline_;
  const Options options_;
  RetentionPlan plan_;
  absl::Duration upload_age_;
  size_t deleted_segments_ = 0;
};

}  // namespace keelson::backup
