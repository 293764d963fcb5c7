#include "backends/transfer/backup/format/segment.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "api/base/wire.h"
#include "backends/transfer/backup/format/documents.h"

namespace keelson::backup {

namespace {

namespace wire = base::wire;
using backends::Bucket;

constexpr std::string_view kMagic = "KEELSEG1";
constexpr size_t kChecksumBytes = 4;
// A revision is never split, and one request can delete every key.
constexpr size_t kMaxSegmentBytes = size_t{16} << 30;

enum Field : uint32_t {
  kPath = 1,
  kParentFile,
  kKeyring,
  kIndex,
  kStamp,
  kIgnoredForceDisable = 11
};
constexpr std::pair<Bucket, uint32_t> kRowFields[] = {{Bucket::kKey, 6},
                                                      {Bucket::kLease, 7},
                                                      {Bucket::kAuth, 8},
                                                      {Bucket::kAuthRoles, 9},
                                                      {Bucket::kAuthUsers, 10}};

void append_stamp(const Stamp& stamp, std::string& out) {
  std::string message;
  wire::append_int(message, 1, stamp.revision);
  wire::append_int(message, 2, absl::ToUnixMicros(stamp.time));
  wire::append_bool(message, 3, !stamp.exact);
  wire::append_message(out, kStamp, message);
}

Stamp parse_stamp(std::string_view message) {
  Stamp out;
  wire::Reader reader(message);
  while (reader.next()) {
    if (reader.field() == 1) out.revision = reader.integer();
    if (reader.field() == 2) out.time = absl::FromUnixMicros(reader.integer());
    if (reader.field() == 3) out.exact = !reader.boolean();
  }
  return out;
}

}  // namespace

Revision revision_of_row(std::string_view row_key) {
  KEELSON_CHECK(row_key.size() >= 17, "a row of the bucket key has a revision");
  return static_cast<Revision>(base::load_be64(row_key.data()));
}

uint32_t keyring_checksum(const std::string& keyring) {
  return keyring.empty() ? 0 : std::max<uint32_t>(1, base::crc32c(0, keyring));
}

// Written field by field, because generated classes would copy every value twice more.
void encode_segment(const SegmentHeader& header, const backends::CheckpointSource& rows,
                    std::string& out) {
  out.assign(kMagic);
  wire::append_bytes(out, kPath, header.path);
  wire::append_bytes(out, kParentFile, header.parent_file);
  wire::append_bytes(out, kKeyring, header.keyring);
  wire::append_uint(out, kIndex, header.index.value());
  wire::append_bytes(out, kIgnoredForceDisable, header.ignored_force_disable);
  for (const Stamp& stamp : header.stamps) append_stamp(stamp, out);
  for (const auto& each : kRowFields) {
    rows.rows(each.first, [&](std::string_view key, std::string_view value) {
      wire::append_tag(out, each.second, wire::kBytes);
      wire::append_varint(
          out, wire::bytes_field_size(1, key.size()) + wire::bytes_field_size(2, value.size()));
      wire::append_message(out, 1, key);
      wire::append_message(out, 2, value);
      return true;
    });
  }
  char checksum[kChecksumBytes];
  base::store_be32(checksum, base::crc32c(0, out));
  out.append(checksum, sizeof checksum);
}

absl::StatusOr<Segment> Segment::read(objects::ObjectStore& objects, const std::string& timeline,
                                      const SegmentName& name) {
  KEELSON_ASSIGN_OR_RETURN(std::string bytes,
                           read_object(objects, name.path(timeline), kMaxSegmentBytes));
  return decode(std::move(bytes), timeline, name);
}

absl::StatusOr<Segment> Segment::decode(std::string bytes, const std::string& timeline,
                                        const SegmentName& name) {
  const std::string path = name.path(timeline);
  if (bytes.size() < kMagic.size() + kChecksumBytes) return damaged_file(path, "it is truncated");
  const size_t end = bytes.size() - kChecksumBytes;
  if (base::crc32c(0, std::string_view(bytes).substr(0, end)) != base::load_be32(&bytes[end]))
    return damaged_file(path, "checksum mismatch");
  if (!bytes.starts_with(kMagic))
    return absl::FailedPreconditionError(path + " was written by a newer release of Keelson");
  Segment out;
  out.bytes_ = std::move(bytes);
  if (!out.parse_header()) return damaged_file(path, "it cannot be parsed");
  if (out.header_.path != path) return damaged_file(path, "it is a copy of another file");
  if (!out.has_revisions(name)) return damaged_file(path, "it lacks revisions");
  return out;
}

std::string_view Segment::message() const {
  return std::string_view(bytes_).substr(kMagic.size(),
                                         bytes_.size() - kMagic.size() - kChecksumBytes);
}

bool Segment::parse_header() {
  wire::Reader reader(message());
  while (reader.next()) {
    if (reader.field() == kPath) header_.path = reader.bytes();
    if (reader.field() == kParentFile) header_.parent_file = reader.bytes();
    if (reader.field() == kKeyring) header_.keyring = reader.bytes();
    if (reader.field() == kIndex) header_.index = Index(reader.uint());
    if (reader.field() == kIgnoredForceDisable) header_.ignored_force_disable = reader.bytes();
    if (reader.field() == kStamp) header_.stamps.push_back(parse_stamp(reader.bytes()));
  }
  return reader.ok();
}

bool Segment::has_revisions(const SegmentName& name) {
  Revision last = name.first - 1;
  bool valid = true;
  rows(Bucket::kKey, [&](std::string_view key, std::string_view) {
    const Revision revision = key.size() == 17 || key.size() == 18 ? revision_of_row(key) : -1;
    valid = revision >= name.first && (revision == last || revision - 1 == last);
    last = revision;
    return valid;
  });
  const std::vector<Stamp>& stamps = header_.stamps;
  const bool stamped = name.holds_auth() || (!stamps.empty() && stamps[0].revision == name.first &&
                                             stamps.back().revision <= name.last &&
                                             std::ranges::is_sorted(stamps, {}, &Stamp::revision));
  return valid && last == name.last && stamped;
}

void Segment::rows(Bucket bucket, const backends::RowVisitor& visit) {
  const auto* found = std::ranges::find(kRowFields, bucket, &std::pair<Bucket, uint32_t>::first);
  if (found == std::end(kRowFields)) return;
  wire::Reader reader(message());
  while (reader.next()) {
    if (reader.field() != found->second) continue;
    std::string_view key, value;
    wire::Reader row(reader.bytes());
    while (row.next()) {
      if (row.field() == 1) key = row.bytes();
      if (row.field() == 2) value = row.bytes();
    }
    if (!visit(key, value)) return;
  }
}

}  // namespace keelson::backup
