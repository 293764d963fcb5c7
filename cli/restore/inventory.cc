#include "cli/restore/inventory.h"

#include <algorithm>
#include <set>

#include "api/base/status.h"
#include "backends/transfer/backup/reader/backup_reader.h"
#include "cli/restore/restore_point.h"

namespace keelson::backup {

namespace {

void merge_keys(const NeededKeys& keys, NeededKeys& out) {
  for (const auto& alternatives : keys) {
    if (std::ranges::find(out, alternatives) == out.end()) out.push_back(alternatives);
  }
}

absl::Status note_problem(const absl::Status& status, Inventory& out) {
  if (!is_unreadable(status)) return status;
  out.problems.push_back(base::error_text(status));
  return absl::OkStatus();
}

absl::StatusOr<crypt::Keyring> read_segment_keyring(objects::ObjectStore& objects,
                                                    const std::string& timeline,
                                                    const SegmentName& name) {
  KEELSON_ASSIGN_OR_RETURN(const Segment segment, Segment::read(objects, timeline, name));
  return keyring_of(segment);
}

// The chain of `timeline`, with only the full backups that the inventory has found usable.
Timeline usable_part(const Timeline& timeline, const Inventory& inventory) {
  Timeline out{timeline.name, timeline.head, {}, timeline.chain};
  for (const Inventory::Full& full : inventory.fulls) out.fulls.push_back(full.entry);
  return out;
}

absl::Status add_range(objects::ObjectStore& objects, const Timeline& timeline,
                       const RestoreRange& range, Inventory& out) {
  NeededKeys keys;
  for (const Inventory::Full& full : out.fulls) {
    const Revision revision = full.entry.name.revision;
    if (revision >= range.first && revision <= range.last) merge_keys(full.keys, keys);
  }
  std::set<uint32_t> seen = {0};
  for (size_t i = range.begin; i < range.end; ++i) {
    const SegmentName& name = timeline.chain[i];
    if (name.holds_auth() || !seen.insert(name.keys).second) continue;
    const auto keyring = read_segment_keyring(objects, timeline.name, name);
    if (keyring.ok()) merge_keys(needed_keys(*keyring), keys);
    KEELSON_RETURN_IF_ERROR(note_problem(keyring.status(), out));
  }
  out.ranges.push_back({range, std::move(keys)});
  return absl::OkStatus();
}

// The ranges of different chains overlap.
std::vector<Inventory::Range> merge_ranges(std::vector<Inventory::Range> ranges) {
  std::ranges::stable_sort(ranges, {},
                           [](const Inventory::Range& each) { return each.range.first; });
  std::vector<Inventory::Range> out;
  for (Inventory::Range& next : ranges) {
    if (out.empty() || next.range.first > out.back().range.last) {
      out.push_back(std::move(next));
      continue;
    }
    RestoreRange& merged = out.back().range;
    merged.last = std::max(merged.last, next.range.last);
    merged.last_time = std::max(merged.last_time, next.range.last_time);
    merge_keys(next.keys, out.back().keys);
  }
  return out;
}

}  // namespace

absl::StatusOr<Inventory> take_inventory(objects::ObjectStore& objects, const Timeline& timeline) {
  Inventory out;
  if (!timeline.failure.ok()) return Inventory{{}, {}, {base::error_text(timeline.failure)}};
  if (!timeline.head.ok()) KEELSON_RETURN_IF_ERROR(note_problem(timeline.head.status(), out));
  for (const FullEntry& full : timeline.fulls) {
    const absl::StatusOr<Manifest> manifest = check_manifest(objects, timeline.name, full);
    KEELSON_RETURN_IF_ERROR(note_problem(manifest.status(), out));
    if (manifest.ok()) out.fulls.push_back({full, manifest->keys});
  }
  for (const RestoreRange& range : restore_ranges(usable_part(timeline, out))) {
    if (range.end < timeline.chain.size()) {
      const absl::Status cause = explain_end(objects, timeline, range);
      if (absl::IsNotFound(cause)) out.problems.push_back(base::error_text(cause));
    }
    KEELSON_RETURN_IF_ERROR(add_range(objects, timeline, range, out));
  }
  for (const Timeline& other : timeline.alternatives) {
    for (const RestoreRange& range : restore_ranges(usable_part(other, out)))
      KEELSON_RETURN_IF_ERROR(add_range(objects, other, range, out));
  }
  out.ranges = merge_ranges(std::move(out.ranges));
  return out;
}

}  // namespace keelson::backup
