#include "cli/restore/backup_source.h"

#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>

#include "absl/strings/str_format.h"
#include "api/base/status.h"
#include "backends/contract/revision_bump.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"
#include "cli/restore/restored_rows.h"

namespace keelson::backup {

sql::CopySource BackupSource::describe() const {
  sql::CopySource source;
  source.log.cluster = cluster_of_timeline(report_.timeline).value_or(ClusterId());
  return source;
}

absl::Status BackupSource::load(migrate::State& state) {
  absl::Status status = load_point(state);
  report_.expired = is_unreadable(status) && !manifest_path_.empty() &&
                    absl::IsNotFound(read_manifest(reader_.objects(), manifest_path_).status());
  if (!report_.expired) return status;
  return absl::NotFoundError(manifest_path_ +
                             " was deleted during the restore, probably by retention");
}

absl::Status BackupSource::load_point(migrate::State& state) {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<Timeline> timelines,
                           load_timelines(reader_.objects(), options_.timeline));
  KEELSON_ASSIGN_OR_RETURN(const RestorePoint point,
                           find_restore_point(reader_.objects(), timelines, options_.target));
  const Timeline& timeline = *point.timeline;
  report_.timeline = timeline.name;
  report_.revision = point.revision;
  if (!point.note.empty()) report_.notes.push_back(point.note);
  KEELSON_ASSIGN_OR_RETURN(report_.bump, choose_bump(point));
  absl::Status failure;  // of the newest full backup
  for (auto full = timeline.fulls.rbegin(); full != timeline.fulls.rend(); ++full) {
    if (full->name.revision > point.revision || full->name.time > point.time) continue;
    const RestoreRange range = range_from(timeline, full->name);
    if (range.last < point.revision) {
      if (range.end < timeline.chain.size())
        failure.Update(explain_end(reader_.objects(), timeline, range));
      break;
    }
    manifest_path_ = full->name.manifest_path(timeline.name);
    const auto manifest = read_manifest(reader_.objects(), manifest_path_);
    const auto snapshot = manifest.ok() ? reader_.fetch_full(timeline.name, full->name, *manifest)
                                        : manifest.status();
    if (snapshot.ok()) return replay(point, full->name, *manifest, **snapshot, state);
    if (!is_unreadable(snapshot.status())) return snapshot.status();
    report_.notes.push_back("skipped a full backup: " + base::error_text(snapshot.status()));
    failure.Update(snapshot.status());
  }
  failure.Update(absl::OutOfRangeError("revision " + std::to_string(point.revision) +
                                       " has not been archived"));
  return failure;
}

// Clients may have seen the revisions of a cluster that was restored from this timeline before.
absl::StatusOr<int64_t> BackupSource::choose_bump(const RestorePoint& point) {
  if (options_.bump) return *options_.bump;
  KEELSON_ASSIGN_OR_RETURN(const auto names, list_timelines(reader_.objects()));
  Revision highest = extent_of(*point.timeline).last;
  for (const std::string& name : names) {
    if (name <= point.timeline->name) continue;
    const absl::StatusOr<Head> head = read_head(reader_.objects(), name);
    if (!head.ok() && !is_unusable(head.status())) return head.status();
    if (head.ok()) {
      highest = std::max(highest, head->revision);
    } else {
      report_.notes.push_back("the bump ignores the revisions of a later timeline: " +
                              base::error_text(head.status()));
    }
  }
  const int64_t enough =
      ((highest - point.revision + backends::kDefaultBump / 2) / backends::kDefaultBump + 1) *
      backends::kDefaultBump;
  if (!options_.several_members || enough == backends::kDefaultBump) return enough;
  return absl::FailedPreconditionError(absl::StrFormat(
      "an earlier restore has reached revision %d, and all members need the same bump: pass "
      "--bump-revision=%d to each. Only for a further member of that earlier restore, pass the "
      "--bump-revision that it printed",
      highest, enough));
}

absl::Status BackupSource::replay(const RestorePoint& point, const FullName& full,
                                  const Manifest& manifest, native::CheckpointFile& snapshot,
                                  migrate::State& state) {
  const Timeline& timeline = *point.timeline;
  report_.full_path = full.snapshot_path(timeline.name);
  KEELSON_ASSIGN_OR_RETURN(const auto keyring, keyring_of(snapshot, report_.full_path));
  KEELSON_ASSIGN_OR_RETURN(const Plaintext full_backup,
                           decrypt(snapshot, keyring, report_.full_path));
  std::shared_ptr<const crypt::Keys> newest_keys = full_backup.keys;
  Revision newest_keys_at = 0;
  absl::Time applied = full.time;
  const auto read = [&](const std::vector<SegmentName>& names, RestoredRows::SegmentVisitor visit) {
    return read_segments(point, full, names, [&](const SegmentName& name, Segment& segment) {
      const std::string& path = segment.header().path;
      KEELSON_ASSIGN_OR_RETURN(const crypt::Keyring own_keyring, keyring_of(segment));
      KEELSON_ASSIGN_OR_RETURN(const Plaintext changes, decrypt(segment, own_keyring, path));
      if (changes.keys->encrypts() && name.last > newest_keys_at)
        std::tie(newest_keys, newest_keys_at) = std::pair(changes.keys, name.last);
      for (const Stamp& stamp : segment.header().stamps) {
        if (stamp.revision <= point.revision) applied = std::max(applied, stamp.time);
      }
      return base::with_context(path, visit(*changes.rows));
    });
  };
  RestoredRows rows(*full_backup.rows,
                    {timeline.name, full.revision, point.revision, point.revision + report_.bump,
                     options_.mark_compacted},
                    read);
  std::vector<SegmentName> changes, auth;
  for (const auto& name : segments_to_restore(timeline, full, manifest, point.revision, point.time))
    (name.holds_auth() ? auth : changes).push_back(name);
  report_.segments = changes.size() + auth.size();
  KEELSON_RETURN_IF_ERROR(read_segments(point, full, auth, [&](const auto&, Segment& segment) {
    if (segment.index() > snapshot.index()) rows.set_auth(segment);
    return absl::OkStatus();
  }));
  KEELSON_RETURN_IF_ERROR(rows.scan(std::move(changes)));
  KEELSON_RETURN_IF_ERROR(base::with_context(report_.full_path, state.install(rows)));
  report_.time = options_.target.revision
                     ? applied
                     : options_.target.time.value_or(extent_of(timeline).last_time);
  state.encrypt_with(newest_keys);
  return absl::OkStatus();
}

absl::StatusOr<BackupSource::Plaintext> BackupSource::decrypt(backends::CheckpointReader& file,
                                                              const crypt::Keyring& keyring,
                                                              const std::string& path) {
  if (options_.only) {
    return Plaintext{std::make_unique<SelectedRows>(
                         file, RowDecrypter(reader_.unwrap(), keyring, path), options_.only),
                     std::make_shared<const crypt::Keys>()};
  }
  KEELSON_ASSIGN_OR_RETURN(const auto keys, reader_.unwrap()(keyring, path));
  return Plaintext{std::make_unique<crypt::DecryptingReader>(file, keys), keys};
}

absl::Status BackupSource::read_segments(const RestorePoint& point, const FullName& full,
                                         const std::vector<SegmentName>& names,
                                         SegmentVisitor visit) {
  const auto check = [&](const SegmentName& name, absl::StatusOr<Segment>& segment) {
    if (segment.ok()) return visit(name, *segment);
    if (!is_unreadable(segment.status()) || name.last < full.revision) return segment.status();
    return absl::Status(segment.status().code(),
                        base::error_text(segment.status()) +
                            "; the last restore point before it is revision " +
                            std::to_string(std::max(name.first - 1, full.revision)));
  };
  return reader_.for_each_segment(point.timeline->name, names, check);
}

}  // namespace keelson::backup
