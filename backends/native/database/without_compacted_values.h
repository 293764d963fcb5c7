// A state in which the rows that its compaction supersedes have empty values, for a checkpoint on a
// full disk. Keelson and etcd drop those rows when they load the file. They cannot be left out,
// since etcd numbers a key's versions by counting its rows. One thread.
#pragma once

#include "backends/contract/checkpoint.h"

namespace keelson::native {

class WithoutCompactedValues final : public backends::CheckpointSource {
 public:
  // `source` outlives it.
  explicit WithoutCompactedValues(const backends::CheckpointSource& source) : source_(source) {}

  Index index() const override { return source_.index(); }
  Term term() const override { return source_.term(); }
  Revision revision() const override { return source_.revision(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override;
  void key_rows_after(Revision after, const backends::RowVisitor& visit) const override;
  Revision compacted() const override { return source_.compacted(); }
  Revision removed_through() const override { return source_.removed_through(); }
  absl::Status failure() const override { return source_.failure(); }

 private:
  const backends::CheckpointSource& source_;
};

}  // namespace keelson::native
