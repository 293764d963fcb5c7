#include "backends/transfer/backup/format/layout.h"

#include <algorithm>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"

namespace keelson::backup {

namespace {

constexpr char kTimelineTimeFormat[] = "%Y%m%dT%H%M%SZ";
constexpr char kFileTimeFormat[] = "%Y%m%dT%H%M%E6SZ";

// The inverse of the formats above. absl::ParseTime needs separators between the fields.
bool parse_compact_time(std::string text, absl::Time& out) {
  if (text.size() < 16) return false;
  text.insert(13, ":").insert(11, ":").insert(6, "-").insert(4, "-");
  return absl::ParseTime(absl::RFC3339_full, text, &out, nullptr);
}

std::string file_time(absl::Time time) {
  return absl::FormatTime(kFileTimeFormat, time, absl::UTCTimeZone());
}

std::string full_stem(const FullName& name) {
  return absl::StrFormat("%s-%d", file_time(name.time), name.revision);
}

std::vector<std::string> fields_of(const std::string& file) {
  return absl::StrSplit(file.substr(0, file.rfind('.')), '-');
}

}  // namespace

absl::Time wall_time(const base::Clock& clock) {
  return absl::FromUnixMicros(
      std::chrono::duration_cast<std::chrono::microseconds>(clock.wall().since_epoch).count());
}

std::string time_text(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", time, absl::UTCTimeZone());
}

std::string timeline_name(absl::Time created, ClusterId cluster, uint32_t random) {
  return absl::StrFormat("%s-%016x-%08x",
                         absl::FormatTime(kTimelineTimeFormat, created, absl::UTCTimeZone()),
                         cluster.value(), random);
}

absl::Time unused_timeline_time(absl::Time now, std::span<const std::string> existing) {
  const auto created_now = [&](const std::string& name) {
    return name.starts_with(absl::FormatTime(kTimelineTimeFormat, now, absl::UTCTimeZone()));
  };
  while (std::ranges::any_of(existing, created_now)) now += absl::Seconds(1);
  return now;
}

// Like the other parsers, it accepts only the exact spelling, so foreign files are never touched.
std::optional<ClusterId> cluster_of_timeline(const std::string& name) {
  const std::vector<std::string> fields = absl::StrSplit(name, '-');
  absl::Time created;
  uint64_t cluster = 0;
  uint32_t random = 0;
  if (fields.size() == 3 && parse_compact_time(fields[0], created) &&
      absl::SimpleHexAtoi(fields[1], &cluster) && absl::SimpleHexAtoi(fields[2], &random) &&
      timeline_name(created, ClusterId(cluster), random) == name)
    return ClusterId(cluster);
  return std::nullopt;
}

std::optional<absl::Time> time_of_timeline(const std::string& name) {
  absl::Time out;
  if (cluster_of_timeline(name) && parse_compact_time(name.substr(0, name.find('-')), out))
    return out;
  return std::nullopt;
}

std::string head_path(const std::string& timeline) {
  return timeline + "/head.json";
}

std::string missing_writes_path(const std::string& timeline) {
  return timeline + "/missing.json";
}

std::string full_folder(const std::string& timeline) {
  return timeline + "/full";
}

std::string segment_folder(const std::string& timeline) {
  return timeline + "/changes";
}

std::string writer_folder(const std::string& timeline) {
  return timeline + "/writers";
}

std::string writer_path(const std::string& timeline, const std::string& location) {
  return writer_folder(timeline) + "/" + location + ".json";
}

std::string FullName::snapshot_path(const std::string& timeline) const {
  return full_folder(timeline) + "/" + full_stem(*this) + ".db";
}

std::string FullName::manifest_path(const std::string& timeline) const {
  return full_folder(timeline) + "/" + full_stem(*this) + ".json";
}

std::optional<FullName> parse_full_name(const std::string& file) {
  const std::vector<std::string> fields = fields_of(file);
  FullName out;
  if (fields.size() == 2 && parse_compact_time(fields[0], out.time) &&
      absl::SimpleAtoi(fields[1], &out.revision) &&
      (file == full_stem(out) + ".db" || file == full_stem(out) + ".json"))
    return out;
  return std::nullopt;
}

std::string SegmentName::file() const {
  return absl::StrFormat("%012d-%012d-%s-%08x-%08x-%08x.log", first, last, file_time(time), id,
                         parent, keys);
}

std::string SegmentName::path(const std::string& timeline) const {
  return segment_folder(timeline) + "/" + file();
}

std::optional<SegmentName> parse_segment_name(const std::string& file) {
  const std::vector<std::string> fields = fields_of(file);
  SegmentName out;
  if (fields.size() == 6 && absl::SimpleAtoi(fields[0], &out.first) &&
      absl::SimpleAtoi(fields[1], &out.last) && parse_compact_time(fields[2], out.time) &&
      absl::SimpleHexAtoi(fields[3], &out.id) && absl::SimpleHexAtoi(fields[4], &out.parent) &&
      absl::SimpleHexAtoi(fields[5], &out.keys) && out.file() == file && out.first - 1 <= out.last)
    return out;
  return std::nullopt;
}

}  // namespace keelson::backup
