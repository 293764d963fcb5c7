// The files and file names at a backup destination, and --backup-schedule.
#include <cstdint>
#include <string>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "backends/transfer/backup/format/documents.h"
#include "backends/transfer/backup/format/segment.h"
#include "backends/transfer/backup/server/schedule.h"
#include "backends/transfer/backup/server/segment_rows.h"
#include "tests/fuzz/one_object.h"

namespace backup = keelson::backup;
using keelson::backends::Bucket;

namespace {

// `read` and `write` are those of one kind of JSON file.
void check_document(const std::string& input, auto read, auto write) {
  keelson::fuzz::OneObject store;
  store.bytes = input;
  const auto first = read(store, "t");
  if (!first.ok()) {
    KEELSON_CHECK(
        backup::is_missing_or_damaged(first.status()) || absl::IsFailedPrecondition(first.status()),
        "a bad file is not taken for a failure of the destination");
    return;
  }
  KEELSON_CHECK(write(store, "t", *first).ok(), "the store works");
  const std::string written = store.bytes;
  const auto second = read(store, "t");
  KEELSON_CHECK(second.ok() && write(store, "t", *second).ok() && store.bytes == written,
                "writing and reading change nothing");
}

class KeyRowsOf final : public backup::PartialRows {
 public:
  explicit KeyRowsOf(backup::Segment& segment) : segment_(segment) {}
  void rows(Bucket bucket, const keelson::backends::RowVisitor& visit) const override {
    if (bucket == Bucket::kKey) segment_.rows(bucket, visit);
  }

 private:
  backup::Segment& segment_;
};

void check_segment(const std::string& input) {
  const backup::SegmentName name{2, 2, absl::UnixEpoch(), 1, 0, 0};
  keelson::fuzz::OneObject store;
  store.bytes = input;
  auto segment = backup::Segment::read(store, "t", name);
  if (!segment.ok()) return;
  segment->rows(Bucket::kKey, [](std::string_view key, std::string_view) {
    KEELSON_CHECK(backup::revision_of_row(key) == 2, "a segment has the revisions of its name");
    return true;
  });
  backup::encode_segment(segment->header(), KeyRowsOf(*segment), store.bytes);
  KEELSON_CHECK(backup::Segment::read(store, "t", name).ok(), "what was written is read");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string input(reinterpret_cast<const char*>(data), size);
  if (const auto name = backup::parse_segment_name(input))
    KEELSON_CHECK(name->file() == input, "a name has one spelling");
  (void)backup::parse_full_name(input);
  (void)backup::cluster_of_timeline(input);
  if (const auto schedule = backup::Schedule::parse(input); schedule.ok())
    KEELSON_CHECK(schedule->next(absl::UnixEpoch()) > absl::UnixEpoch(), "time moves on");
  check_document(input, backup::read_head, backup::write_head);
  check_document(input, backup::read_manifest, backup::write_manifest);
  check_document(input, backup::read_missing_writes, backup::write_missing_writes);

  // With a valid checksum, so that the parser behind it is reached.
  char checksum[4];
  keelson::base::store_be32(checksum, keelson::base::crc32c(0, input));
  input.append(checksum, sizeof checksum);
  check_segment(input);
  return 0;
}
