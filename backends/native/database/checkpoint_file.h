// A checkpoint as etcd's database file: written whole from a pinned state, or given away byte by
// byte; read back checked.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/file.h"
#include "api/model/cluster.h"
#include "backends/contract/checkpoint.h"
#include "backends/contract/checkpoint_taker.h"
#include "backends/storage/bbolt/format.h"
#include "backends/storage/bbolt/reader.h"

namespace keelson::native {

// Writes all ten buckets into the empty `file`; `size` is its size. Not durable until synced.
absl::Status write_checkpoint(const backends::CheckpointSource& source, base::File& file,
                              uint64_t& size);

// Any transaction number serves; the applied index makes it grow with the state. Releases that
// did not enforce auth wrote index + 1 and index into the meta pages, and are recognized by that.
uint64_t txid_of(const backends::CheckpointSource& source);
// The source's failure(), if a walk of its keys has ended early.
absl::Status read_error(const backends::CheckpointSource& source);

// Gives `taker` the bytes that write_checkpoint() would write, without a second copy of them on the
// disk or in memory: the rows are walked twice, at first for their sizes only. OK if all bytes were
// delivered or `taker` cancelled. After an error the bytes must be discarded.
absl::Status give_checkpoint(const backends::CheckpointSource& source,
                             backends::CheckpointTaker& taker);

// Reads a database file. One thread.
class CheckpointFile : public backends::CheckpointReader {
 public:
  // DataLoss if the file is corrupt, FailedPrecondition for a storage version above 3.7.
  static absl::StatusOr<std::unique_ptr<CheckpointFile>> open(
      std::shared_ptr<base::File> file, bbolt::Reader::State state = bbolt::Reader::State::kNewest);

  // DataLoss if one of the ten buckets is missing. write_checkpoint() creates all of them, and so
  // does etcd before it applies an entry, so a missing bucket means that its name is corrupt.
  absl::Status check_buckets() const;
  // bbolt::Reader::check().
  absl::Status check_pages() { return reader_->check(); }
  // For a loader that reads the keys itself.
  const std::shared_ptr<base::File>& file() const { return file_; }
  bbolt::Reader& pages() { return *reader_; }
  // What check_pages() compares from the next opening on, for a file that came without it: `sum` is
  // that of all but the first kHeadBytes of its `size` bytes. Durable on return.
  static constexpr uint64_t kHeadBytes = 2 * bbolt::kPageSize;
  absl::Status keep_sum(uint32_t sum, uint64_t size);
  // 0: of an etcd that has applied nothing yet.
  Index index() const override { return index_; }
  Term term() const override { return term_; }
  // Corruption found during the walk ends it and is reported by failure().
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override;
  absl::Status failure() const override { return failure_; }
  // Whether rows may be sealed, to be read through a crypt::DecryptingReader.
  bool sealed() const { return sealed_; }
  // Whether etcd 3.6 or later, or Keelson, has marked the file with its layout.
  bool has_storage_version() const { return has_storage_version_; }
  // From now on rows() shows this in place of the stored member of the same ID.
  void correct_member(const model::Member& member);

 private:
  absl::Status read_meta();
  bool empty();
  bool written_without_enforcing_auth();

  std::shared_ptr<base::File> file_;
  std::unique_ptr<bbolt::Reader> reader_;
  Index index_;
  Term term_;
  absl::Status failure_;
  bool sealed_ = false;
  bool has_storage_version_ = false;
  std::map<std::string, std::string, std::less<>> corrected_members_;  // rows by key
  bool add_unchecked_writes_ =
      false;  // rows() adds that row: see backends/contract/formats/auth_rows.h
};

}  // namespace keelson::native
