// The rows of the two kinds of segments, in the form that the encryption and the encoder take.
// Not thread-safe.
#pragma once

#include <map>
#include <span>
#include <string>

#include "api/model/record.h"
#include "backends/contract/checkpoint.h"
#include "backends/contract/state_reader.h"
#include "backends/transfer/backup/format/segment.h"

namespace keelson::backup {

// A part of a state, which has no position of its own.
class PartialRows : public backends::CheckpointSource {
 public:
  Index index() const override { return Index(); }
  Term term() const override { return Term(); }
  Revision revision() const override { return 0; }
  Revision compacted() const override { return -1; }
  void key_rows_after(Revision, const backends::RowVisitor& visit) const override {
    rows(backends::Bucket::kKey, visit);
  }
};

// Rows that outlive the state that they are from.
class CopiedRows final : public PartialRows {
 public:
  void add(backends::Bucket bucket, std::string_view key, std::string_view value);
  size_t bytes() const { return bytes_; }  // of memory, roughly
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override;

 private:
  std::multimap<backends::Bucket, std::pair<std::string, std::string>> rows_;
  size_t bytes_ = 0;
};

// Changes, and the leases that they attach keys to. `records` must outlive it.
class ChangeRows final : public PartialRows {
 public:
  explicit ChangeRows(std::span<const model::RecordRef> records) : records_(records) {}

  // Looks up the leases. Those that have been revoked since are left out.
  absl::Status add_leases(backends::StateReader& state);
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override;

 private:
  const std::span<const model::RecordRef> records_;
  CopiedRows leases_;
};

}  // namespace keelson::backup
