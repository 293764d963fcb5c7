// The content of a segment: the rows that a range of revisions added, and when each was committed.
// See docs/formats/backups.md. No object is thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/contract/checkpoint.h"
#include "backends/storage/crypt/keys/keys.h"
#include "backends/transfer/backup/format/layout.h"
#include "backends/transfer/objects/object_store.h"

namespace keelson::backup {

// The time at which the revisions from `revision` up to the next stamp were applied.
struct Stamp {
  Revision revision = 0;
  absl::Time time;
  // False: they may have been committed more than kExactWithin earlier, because the member was
  // down, paused or behind.
  bool exact = true;

  static constexpr absl::Duration kExactWithin = absl::Seconds(2);
};

struct SegmentHeader {
  std::string path;                        // its own, so that a misplaced file is noticed
  std::string parent_file;                 // to name it if it is missing; "" without a parent
  std::string keyring;                     // crypt::encode(); "" if nothing is encrypted
  Index index;                             // of the state that the users and roles are from
  std::vector<Stamp> stamps;               // ascending, from the first revision
  std::string ignored_force_disable = {};  // with users and roles: the row of auth_rows.h
};

inline constexpr backends::Bucket kAuthBuckets[] = {
    backends::Bucket::kAuth, backends::Bucket::kAuthRoles, backends::Bucket::kAuthUsers};

// The value of SegmentName::keys.
uint32_t keyring_checksum(const std::string& keyring);

// Replaces `out` with the file for the key, lease and auth buckets of `rows`.
void encode_segment(const SegmentHeader& header, const backends::CheckpointSource& rows,
                    std::string& out);

// A segment in memory. Its rows are as stored: read them through a crypt::DecryptingReader.
class Segment final : public backends::CheckpointReader {
 public:
  // Checks the checksum, and that the file holds exactly the revisions of its name. Fails like the
  // readers in documents.h.
  static absl::StatusOr<Segment> read(objects::ObjectStore& objects, const std::string& timeline,
                                      const SegmentName& name);
  static absl::StatusOr<Segment> decode(std::string bytes, const std::string& timeline,
                                        const SegmentName& name);

  const SegmentHeader& header() const { return header_; }
  size_t size() const { return bytes_.size(); }
  Index index() const override { return header_.index; }
  Term term() const override { return Term(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override;

 private:
  std::string_view message() const;
  bool parse_header();
  bool has_revisions(const SegmentName& name);

  std::string bytes_;
  SegmentHeader header_;
};

// The main revision of a row of the bucket `key`, and whether it is a deletion.
// REQUIRES: `row_key` has 17 or 18 bytes.
Revision revision_of_row(std::string_view row_key);
inline bool is_tombstone_row(std::string_view row_key) {
  return row_key.size() == 18;
}

}  // namespace keelson::backup
