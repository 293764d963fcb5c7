// What a destination holds, according to its listings. The functions that take an object store
// block, and are thread-safe.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/transfer/backup/format/documents.h"
#include "backends/transfer/backup/format/layout.h"
#include "backends/transfer/objects/object_store.h"

namespace keelson::backup {

// The names of all timelines, oldest first.
absl::StatusOr<std::vector<std::string>> list_timelines(objects::ObjectStore& objects);

struct FullEntry {
  FullName name;
  bool has_snapshot = false;
  bool has_manifest = false;  // without one it is still being verified, or was abandoned
  uint64_t size = 0;          // of the snapshot

  bool complete() const { return has_snapshot && has_manifest; }
};
// Oldest first.
absl::StatusOr<std::vector<FullEntry>> list_fulls(objects::ObjectStore& objects,
                                                  const std::string& timeline);
// In no particular order.
absl::StatusOr<std::vector<SegmentName>> list_segments(objects::ObjectStore& objects,
                                                       const std::string& timeline);

// Two members can archive the same revisions during a takeover. Returns, in order, the segments
// that lead to `head`, the head's segment, and those that continue it furthest. Revisions may be
// missing between two of them. `head` is part of the result even if it is not in `segments`.
std::vector<SegmentName> select_chain(std::vector<SegmentName> segments,
                                      const std::optional<SegmentName>& head);

struct Timeline {
  std::string name;
  absl::StatusOr<Head> head;     // or why it is missing or damaged; a restore does not need it
  std::vector<FullEntry> fulls;  // those with a manifest, oldest first
  std::vector<SegmentName> chain;
  std::vector<FullName> unverified = {};  // the snapshots without a manifest
  // Not OK if nothing is known of it, because it belongs to another user or a newer release.
  absl::Status failure = {};
  // This timeline again, along each other chain that restores revisions which `chain` does not. A
  // writer leaves such a chain behind if the late head of its predecessor replaces its own.
  std::vector<Timeline> alternatives = {};
};
// Sets the chain and the alternatives of a timeline that has its head and full backups. Pure.
void choose_chains(Timeline& timeline, std::vector<SegmentName> segments);
absl::StatusOr<Timeline> load_timeline(objects::ObjectStore& objects, const std::string& name);
// The timeline `only`, or if it is "" all but claims, oldest first. NotFound if there is none. It
// fails with a Timeline::failure only if that is true of all.
absl::StatusOr<std::vector<Timeline>> load_timelines(objects::ObjectStore& objects,
                                                     const std::string& only);

// The manifest of a full backup, unless the snapshot is missing or has another size.
absl::StatusOr<Manifest> check_manifest(objects::ObjectStore& objects, const std::string& timeline,
                                        const FullEntry& full);

// Says that the manifest of one of Timeline::unverified is missing.
std::string describe_unverified(const Timeline& timeline, const FullName& name);

// Whether `segment` follows `previous` with nothing missing.
bool continues(const SegmentName& previous, const SegmentName& segment);

// Every revision from `first` to `last` can be restored, and so can the times between theirs.
struct RestoreRange {
  Revision first = 0, last = 0;
  absl::Time first_time, last_time;
  size_t begin = 0, end = 0;  // the segments of Timeline::chain that it uses
};
// The range that starts at a full backup. Pure.
RestoreRange range_from(const Timeline& timeline, const FullName& full);
// The segments that a restore reads after the full backup, in order, to reach `revision` with the
// users and roles of `time`. By default, those of all points in its range. Pure.
std::vector<SegmentName> segments_to_restore(const Timeline& timeline, const FullName& full,
                                             const Manifest& manifest,
                                             Revision revision = INT64_MAX,
                                             absl::Time time = absl::InfiniteFuture());
// All ranges along Timeline::chain, merged and ascending. Pure.
std::vector<RestoreRange> restore_ranges(const Timeline& timeline);
// The timeline itself, and then its alternatives.
std::vector<const Timeline*> all_chains(const Timeline& timeline);
// The first of all_chains() that restores `revision`, or null. Pure.
const Timeline* chain_for(const Timeline& timeline, Revision revision);

}  // namespace keelson::backup
