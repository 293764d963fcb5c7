#include "cli/restore/verify.h"

#include <algorithm>
#include <memory>

#include "absl/container/flat_hash_set.h"
#include "api/base/status.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"
#include "cli/restore/restore_point.h"

namespace keelson::backup {

namespace {

class Verifier {
 public:
  Verifier(BackupReader& reader, const Timeline& timeline, Verification& out)
      : reader_(reader), timeline_(timeline), out_(out) {}

  absl::Status run() {
    for (const FullName& name : timeline_.unverified)
      out_.notes.push_back(describe_unverified(timeline_, name));
    if (timeline_.fulls.empty()) return absl::OkStatus();
    if (!timeline_.head.ok()) add_problem(timeline_.head.status());
    for (const FullEntry& full : timeline_.fulls) KEELSON_RETURN_IF_ERROR(check_full(full.name));
    KEELSON_RETURN_IF_ERROR(check_chain(range_from(timeline_, timeline_.fulls.front().name).begin));
    std::vector<SegmentName> segments;
    for (const Timeline* each : all_chains(timeline_)) {
      for (const SegmentName& name : each->chain) {
        if (needed_.erase(key(name)) > 0) segments.push_back(name);
      }
    }
    return reader_.for_each_segment(
        timeline_.name, segments,
        [&](const SegmentName& name, auto& segment) { return check_segment(name, segment); });
  }

 private:
  static std::pair<Revision, uint32_t> key(const SegmentName& name) { return {name.last, name.id}; }

  void add_problem(const absl::Status& status) {
    out_.problems.push_back(base::error_text(status));
  }

  // The server may apply retention meanwhile, so a file is missing only if it is still needed.
  absl::Status add_failure(const absl::Status& status, const FullName& needed_by) {
    if (!is_unreadable(status)) return status;
    if (absl::IsNotFound(status)) {
      KEELSON_ASSIGN_OR_RETURN(const auto fulls, list_fulls(reader_.objects(), timeline_.name));
      const auto needs = [&](const FullEntry& each) {
        return each.has_manifest && !(needed_by < each.name);
      };
      if (std::ranges::none_of(fulls, needs)) return absl::OkStatus();
    }
    add_problem(status);
    return absl::OkStatus();
  }

  // False if that was a problem.
  bool decrypt(backends::CheckpointReader& file, const KeysOrError& keys, const std::string& path) {
    if (!keys.ok() && !reader_.has_keys() && absl::IsFailedPrecondition(keys.status())) {
      ++out_.not_decrypted;
      return true;
    }
    if (!keys.ok()) {
      add_problem(keys.status());
      return false;
    }
    crypt::DecryptingReader rows(file, *keys);
    for (int i = 0; i < backends::kBucketCount; ++i)
      rows.rows(static_cast<backends::Bucket>(i), [](auto, auto) { return true; });
    if (!rows.failure().ok()) add_problem(damaged_file(path, base::error_text(rows.failure())));
    return rows.failure().ok();
  }

  absl::Status check_full(const FullName& name) {
    const std::string path = name.snapshot_path(timeline_.name);
    const auto manifest = read_manifest(reader_.objects(), name.manifest_path(timeline_.name));
    if (!manifest.ok()) return add_failure(manifest.status(), name);
    for (const Timeline* chain : all_chains(timeline_)) {
      for (const SegmentName& each : segments_to_restore(*chain, name, *manifest))
        needed_.insert(key(each));
    }
    const auto snapshot = reader_.fetch_full(timeline_.name, name, *manifest);
    if (!snapshot.ok()) return add_failure(snapshot.status(), name);
    if (decrypt(**snapshot, reader_.keys_of(**snapshot, path), path)) ++out_.fulls;
    return absl::OkStatus();
  }

  absl::Status check_segment(const SegmentName& name, absl::StatusOr<Segment>& segment) {
    if (!segment.ok()) return add_failure(segment.status(), {name.last, absl::InfiniteFuture()});
    if (decrypt(*segment, reader_.keys_of(*segment), segment->header().path)) ++out_.segments;
    return absl::OkStatus();
  }

  absl::Status check_chain(size_t first) {
    const FullName& oldest = timeline_.fulls.front().name;
    for (size_t i = first; i < timeline_.chain.size(); ++i) {
      const SegmentName& next = timeline_.chain[i];
      if (next.first - 1 <= oldest.revision) continue;
      if (i > first && continues(timeline_.chain[i - 1], next)) continue;
      RestoreRange before;
      before.last = i > first ? timeline_.chain[i - 1].last : oldest.revision;
      before.last_time = i > first ? timeline_.chain[i - 1].time : oldest.time;
      before.end = i;
      const absl::Status cause = explain_end(reader_.objects(), timeline_, before);
      if (absl::IsOutOfRange(cause)) {
        const bool has_alternative = chain_for(timeline_, next.first) != nullptr &&
                                     chain_for(timeline_, before.last + 1) != nullptr;
        if (!has_alternative) out_.notes.push_back(base::error_text(cause));
      } else {
        KEELSON_RETURN_IF_ERROR(add_failure(cause, {before.last, absl::InfiniteFuture()}));
      }
    }
    return absl::OkStatus();
  }

  BackupReader& reader_;
  const Timeline& timeline_;
  Verification& out_;
  absl::flat_hash_set<std::pair<Revision, uint32_t>> needed_;  // the segments that restores read
};

}  // namespace

absl::StatusOr<Verification> verify_timelines(BackupReader& reader,
                                              std::span<const Timeline> timelines) {
  Verification out;
  for (const Timeline& timeline : timelines) {
    KEELSON_RETURN_IF_ERROR(Verifier(reader, timeline, out).run());
    if (!timeline.failure.ok()) {
      out.problems.push_back(base::error_text(timeline.failure));
    } else if (timeline.fulls.empty()) {
      (is_superseded(timelines, timeline) ? out.notes : out.problems)
          .push_back("timeline " + timeline.name +
                     " has no verified full backup, so nothing can be restored from it");
    }
  }
  return out;
}

}  // namespace keelson::backup
