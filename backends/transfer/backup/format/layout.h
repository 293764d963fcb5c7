// The names of the files at a backup destination. A name carries enough to plan a restore from a
// listing alone. See docs/formats/backups.md. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "api/base/clock.h"
#include "api/base/ids.h"

namespace keelson::backup {

// Clocks that differ by more than this cannot write the same timeline, whose times only increase.
inline constexpr absl::Duration kMaxClockSkew = absl::Minutes(5);

// All stored times have microsecond resolution.
absl::Time wall_time(const base::Clock& clock);
// RFC 3339 in UTC.
std::string time_text(absl::Time time);

// A timeline is the folder of one history of one cluster. Its name sorts by creation time, and
// after its parent's even if a clock was wrong.
std::string timeline_name(absl::Time created, ClusterId cluster, uint32_t random);
// Names have whole seconds, so a new timeline needs a second that none of `existing` has. Returns
// `now`, or the first such second after it.
absl::Time unused_timeline_time(absl::Time now, std::span<const std::string> existing);
// Both return nothing if `name` is not the name of a timeline.
std::optional<ClusterId> cluster_of_timeline(const std::string& name);
std::optional<absl::Time> time_of_timeline(const std::string& name);

std::string head_path(const std::string& timeline);
std::string missing_writes_path(const std::string& timeline);
std::string full_folder(const std::string& timeline);
std::string segment_folder(const std::string& timeline);
std::string writer_folder(const std::string& timeline);
std::string writer_path(const std::string& timeline, const std::string& location);

// A full backup: an etcd snapshot, and a manifest that is written once the snapshot is verified.
struct FullName {
  Revision revision = 0;
  absl::Time time;

  std::string snapshot_path(const std::string& timeline) const;
  std::string manifest_path(const std::string& timeline) const;
  friend bool operator==(const FullName&, const FullName&) = default;
  friend bool operator<(const FullName& a, const FullName& b) {
    return a.revision != b.revision ? a.revision < b.revision : a.time < b.time;
  }
};
// `file` is the name of either file, without folders.
std::optional<FullName> parse_full_name(const std::string& file);

// A segment holds the changes of the revisions from `first` to `last`, or, if first == last + 1,
// the users and roles after revision `last`.
struct SegmentName {
  Revision first = 0, last = 0;
  absl::Time time;      // of its last change
  uint32_t id = 0;      // random, never 0
  uint32_t parent = 0;  // the segment that it continues; 0 after a gap and at the start
  uint32_t keys = 0;    // a checksum of its keyring; 0 if nothing is encrypted

  bool holds_auth() const { return first > last; }
  std::string file() const;
  std::string path(const std::string& timeline) const;
  friend bool operator==(const SegmentName&, const SegmentName&) = default;
};
std::optional<SegmentName> parse_segment_name(const std::string& file);

}  // namespace keelson::backup
