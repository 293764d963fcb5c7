// The file format of segments, and their replay onto a full backup.
#include "backends/transfer/backup/format/segment.h"

#include <gmock/gmock.h>

#include "api/model/key_value.h"
#include "backends/transfer/backup/server/segment_rows.h"
#include "cli/restore/restored_rows.h"
#include "tests/backends/transfer/backup/records.h"
#include "tests/support/status.h"

namespace keelson::backup {
namespace {

using Records = std::vector<model::RecordRef>;

SegmentName name_of_records(const Records& records) {
  return {records.front()->mod(), records.back()->mod(), absl::UnixEpoch(), 1, 0, 0};
}

std::string encode_records(const Records& records) {
  const SegmentName name = name_of_records(records);
  std::string out;
  encode_segment({name.path("t"), "", "", Index(), {{name.first, name.time, true}}},
                 ChangeRows(records), out);
  return out;
}

Segment segment_of(const Records& records) {
  return Segment::decode(encode_records(records), "t", name_of_records(records)).value();
}

std::string key_rows_text(backends::CheckpointReader& rows) {
  std::string out;
  rows.rows(backends::Bucket::kKey, [&](std::string_view key, std::string_view value) {
    model::KeyValue kv;
    EXPECT_TRUE(model::decode(value, kv));
    out.append(std::to_string(revision_of_row(key))).append(is_tombstone_row(key) ? "-" : "+");
    out.append(kv.key).append(" ");
    return true;
  });
  return out;
}

TEST(Segment, RejectsEveryFlippedByteAndEveryTruncation) {
  const Records records = {put_record(2, "a", "1"), delete_record(3, "a")};
  const std::string bytes = encode_records(records);
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string flipped = bytes;
    flipped[i] ^= 1;
    for (const std::string& damaged : {flipped, bytes.substr(0, i)})
      EXPECT_TRUE(
          absl::IsDataLoss(Segment::decode(damaged, "t", name_of_records(records)).status()));
  }
}

TEST(Segment, RejectsAnotherTimelinesFileAndMissingRevisions) {
  Records records = {put_record(2, "a", "1")};
  EXPECT_THAT(
      error_message(Segment::decode(encode_records(records), "u", name_of_records(records))),
      testing::HasSubstr("a copy of another file"));
  records.push_back(put_record(4, "b", "1"));
  EXPECT_THAT(
      error_message(Segment::decode(encode_records(records), "t", name_of_records(records))),
      testing::HasSubstr("lacks revisions"));
}

std::string replay_text(Revision revision, Revision bumped, bool compact = true, int reads = 2) {
  Segment base = segment_of({put_record(2, "old", "")});
  Segment changes =
      segment_of({put_record(2, "old", ""), put_record(3, "temporary", ""), delete_record(4, "old"),
                  delete_record(5, "temporary"), put_record(6, "old", ""), delete_record(7, "old"),
                  put_record(8, "new", ""), put_record(9, "new", "", 2)});
  const auto read = [&](const std::vector<SegmentName>& names, RestoredRows::SegmentVisitor visit) {
    if (names.empty()) return absl::OkStatus();
    return reads-- > 0 ? visit(changes) : absl::NotFoundError("it is missing");
  };
  RestoredRows rows(base, {"t", 2, revision, bumped, compact}, read);
  EXPECT_TRUE(rows.scan({{2, 9, {}}}).ok());
  const std::string text = key_rows_text(rows);
  return rows.failure().ok() ? text : error_message(rows.failure());
}

TEST(RestoredRows, KeepsOnlyWhatTheCompactedStoreNeeds) {
  EXPECT_EQ(replay_text(9, 100), "2+old 7-old 9+new 100+ ");
  EXPECT_EQ(replay_text(5, 5), "2+old 4-old 5-temporary ");
  EXPECT_EQ(replay_text(2, 2), "2+old ");
}

TEST(RestoredRows, KeepsHistory) {
  EXPECT_EQ(replay_text(6, 6, false), "2+old 3+temporary 4-old 5-temporary 6+old ");
}

TEST(RestoredRows, FailsIfAFileVanishesBetweenTheTwoReads) {
  EXPECT_THAT(replay_text(9, 100, true, 1), testing::HasSubstr("it is missing"));
}

}  // namespace
}  // namespace keelson::backup
