// A segment, a head, a manifest, file names and schedules.
#include "api/base/bytes.h"
#include "backends/transfer/backup/format/documents.h"
#include "backends/transfer/backup/format/segment.h"
#include "backends/transfer/backup/server/segment_rows.h"
#include "tests/fuzz/one_object.h"
#include "tests/fuzz/seeds/seeds.h"

namespace keelson::fuzz {
namespace {

class OneChange final : public backup::PartialRows {
 public:
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override {
    std::string key(17, '\0');
    base::store_be64(key.data(), 2);
    if (bucket == backends::Bucket::kKey) visit(key, "row");
  }
};

}  // namespace

void backup_seeds(const Sink& sink) {
  const backup::SegmentName name{2, 2, absl::UnixEpoch(), 1, 0, 0};
  std::string segment;
  backup::encode_segment({name.path("t"), "parent", "{}", Index(7), {{2, name.time, false}}},
                         OneChange(), segment);
  segment.resize(segment.size() - 4);  // the target adds the checksum
  for (const std::string& input :
       {segment, name.file(), backup::timeline_name(name.time, ClusterId(1), 2),
        backup::FullName{2, name.time}.snapshot_path("").substr(6), std::string("6h"),
        std::string("@daily"), std::string("*/5 1-3,7 1 jan mon")})
    sink("fuzz_backup", input);

  OneObject store;
  backup::Head head;
  head.revision = 2;
  head.segment = name;
  head.parent = {"parent", 1, 2, true};
  head.broken_at = absl::UnixEpoch();
  head.add_time_gap({absl::UnixEpoch(), absl::FromUnixSeconds(100)});
  if (backup::write_head(store, "t", head).ok()) sink("fuzz_backup", store.bytes);
  if (backup::write_manifest(store, "m", {100, "ab", {{"k1", "k2"}}, "cd"}).ok())
    sink("fuzz_backup", store.bytes);
  if (backup::write_missing_writes(store, "t", {{"other", 3, name.time, 1, name.time}}).ok())
    sink("fuzz_backup", store.bytes);
}

}  // namespace keelson::fuzz
