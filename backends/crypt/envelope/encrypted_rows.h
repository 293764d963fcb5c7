// The state's rows with protected values sealed, and back: what stands around a checkpoint where it
// is written and where it is read.
//
// A row of the bucket `key` is etcd's mvccpb.KeyValue. Of one that is protected the value, field 5,
// has given its place to field 20001, which holds the envelope. While anything may be sealed the
// bucket `meta` says that the storage version is 99.0.0, which no etcd reads, and has the wrapped
// seeds of the file's values, so that a copy of the file can be restored with the configuration.
#pragma once

#include <memory>
#include <string>

#include "backends/checkpoint.h"
#include "backends/crypt/keys/keys.h"
#include "backends/crypt/keys/scan_result.h"

namespace keelson::crypt {

// In place of etcd's storage version.
inline constexpr std::string_view kSealedStorage = "99.0.0";
// A row of the bucket `meta`: an encoded keyring.
inline constexpr std::string_view kSeedsRow = "keelsonSeeds";

// `source` outlives it.
class SealingSource final : public backends::CheckpointSource {
 public:
  SealingSource(const backends::CheckpointSource& source, std::shared_ptr<const Keys> keys)
      : source_(source), keys_(std::move(keys)), keyring_(encode(keys_->portable_keyring())) {}
  // REQUIRES: `keyring` has the seeds that `keys` write with.
  SealingSource(const backends::CheckpointSource& source, std::shared_ptr<const Keys> keys,
                const SeedBook& keyring)
      : source_(source), keys_(std::move(keys)), keyring_(encode(keyring)) {}

  Index index() const override { return source_.index(); }
  Term term() const override { return source_.term(); }
  Revision revision() const override { return source_.revision(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override;
  void key_rows_after(Revision after, const backends::RowVisitor& visit) const override;
  Revision compacted() const override { return source_.compacted(); }

 private:
  backends::RowVisitor sealing(const backends::RowVisitor& visit) const;

  const backends::CheckpointSource& source_;
  const std::shared_ptr<const Keys> keys_;
  const std::string keyring_;
};

struct Parts;  // of a row, in sealed_rows.cc

// `reader` outlives it.
class OpeningReader final : public backends::CheckpointReader {
 public:
  OpeningReader(backends::CheckpointReader& reader, std::shared_ptr<const Keys> keys)
      : reader_(reader), keys_(std::move(keys)) {}

  Index index() const override { return reader_.index(); }
  Term term() const override { return reader_.term(); }
  // A value that does not open, or plaintext that Keys does not admit, ends the walk, and failure()
  // says why.
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override;
  std::string failure() const override { return wrong_.empty() ? reader_.failure() : wrong_; }
  // Counts the bucket `key` instead of rejecting plaintext in it. `tally` outlives the reader.
  void count_into(Tally* tally) { tally_ = tally; }

 private:
  bool admit_row(std::string_view message);
  bool open_row(std::string_view row, const Parts& parts, std::string& out);

  backends::CheckpointReader& reader_;
  const std::shared_ptr<const Keys> keys_;
  Tally* tally_ = nullptr;
  std::string opened_;
  std::string wrong_;
};

}  // namespace keelson::crypt
