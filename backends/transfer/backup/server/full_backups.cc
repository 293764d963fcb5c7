#include "backends/transfer/backup/server/full_backups.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "api/base/status.h"
#include "backends/storage/crypt/envelope/encrypted_snapshot.h"
#include "backends/transfer/backup/format/segment.h"
#include "backends/transfer/backup/format/snapshot_download.h"
#include "backends/transfer/backup/server/snapshot_upload.h"

namespace keelson::backup {

absl::StatusOr<FullEntry> take_full_backup(const Context& context, const Tip& tip,
                                           absl::Time previous) {
  const std::string& timeline = tip.timeline;
  std::shared_ptr<const crypt::Keys> keys = context.key_manager.keys();
  crypt::Keyring keyring;
  FullName name;
  SnapshotUpload upload(context.objects, context.runtime);
  KEELSON_RETURN_IF_ERROR(context.state.read_state(
      [&](const backends::CheckpointSource& state, auto interrupted) -> absl::Status {
        const absl::Time now = wall_time(context.runtime.clock);
        name = {state.revision(),
                std::max({now, tip.head.latest_time(), previous + absl::Microseconds(1)})};
        if (name.time > now + kMaxClockSkew)
          return absl::UnavailableError("the clock has been set back; try again");
        // After the state is pinned, so that the rules are at least as new as its values.
        if (context.key_manager.configured())
          KEELSON_RETURN_IF_ERROR(context.key_manager.export_keys(keys, keyring));
        const std::string path = name.snapshot_path(timeline);
        if (!keys->encrypts()) return upload.send(path, state, interrupted);
        return upload.send(path, crypt::EncryptedSnapshot(state, keys, keyring), interrupted);
      }));
  KEELSON_ASSIGN_OR_RETURN(Manifest manifest, upload.finish());
  manifest.keys = needed_keys(keyring);
  manifest.encryption = encryption_mark(keyring);
  if (tip.head.segment) manifest.after_segments = tip.head.segment->time;
  context.counters.uploaded_bytes.add(manifest.size);
  absl::Status status =
      download_snapshot(context.objects, name.snapshot_path(timeline), manifest,
                        context.runtime.digests, [](std::string_view) { return absl::OkStatus(); });
  if (status.ok()) status = write_manifest(context.objects, name.manifest_path(timeline), manifest);
  if (status.ok()) return FullEntry{name, true, true, manifest.size};
  // Otherwise every retry would leave a copy of the store behind.
  if (context.objects.remove(name.manifest_path(timeline)).ok())
    context.objects.remove(name.snapshot_path(timeline)).IgnoreError();
  return status;
}

absl::StatusOr<Damage> check_newest_point(const Context& context, const std::string& timeline,
                                          bool content, absl::FunctionRef<bool()> proceed) {
  const auto damage = [](absl::Status status,
                         std::optional<FullName> full = {}) -> absl::StatusOr<Damage> {
    if (!is_unreadable(status)) return status;
    return Damage{std::move(status), full};
  };
  objects::ObjectStore& objects = context.objects;
  KEELSON_ASSIGN_OR_RETURN(const Timeline found, load_timeline(objects, timeline));
  if (found.fulls.empty()) return damage(missing_file(full_folder(timeline)));
  const FullEntry& full = found.fulls.back();
  const absl::StatusOr<Manifest> manifest =
      content ? check_snapshot(objects, timeline, full, context.runtime.digests)
              : check_manifest(objects, timeline, full);
  if (!manifest.ok()) return damage(manifest.status(), full.name);
  if (const RestoreRange range = range_from(found, full.name); range.end < found.chain.size()) {
    return damage(missing_file("a file of " + segment_folder(timeline) + " after revision " +
                               std::to_string(range.last)));
  }
  const std::vector<SegmentName> segments = segments_to_restore(found, full.name, *manifest);
  for (const SegmentName& name : segments) {
    // The head's segment is part of the chain even if it is not listed.
    if (!content && name != segments.back()) continue;
    if (!proceed()) return absl::CancelledError();
    const absl::StatusOr<Segment> segment = Segment::read(objects, timeline, name);
    if (!segment.ok()) return damage(segment.status());
  }
  return Damage();
}

}  // namespace keelson::backup
