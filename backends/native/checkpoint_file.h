// A checkpoint as etcd's database file: written whole from a pinned state, or given away byte by
// byte; read back checked.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "api/base/file.h"
#include "api/model/cluster.h"
#include "backends/bbolt/format.h"
#include "backends/bbolt/reader.h"
#include "backends/checkpoint.h"
#include "backends/checkpoint_taker.h"

namespace keelson::native {

// Writes all ten buckets into the empty `file`; `size` is its size. Not durable until synced.
base::IoError write_checkpoint(const backends::CheckpointSource& source, base::File& file,
                               uint64_t& size);

// Gives `taker` the bytes that write_checkpoint() would write, without a second copy of them on the
// disk or in memory: the rows are walked twice, at first for their sizes only. "" when all of them
// were given or `taker` has ended it; else why the bytes are no file, and are to be thrown away.
std::string give_checkpoint(const backends::CheckpointSource& source,
                            backends::CheckpointTaker& taker);

// Reads a database file. One thread.
class CheckpointFile : public backends::CheckpointReader {
 public:
  // "" or what is wrong with the file: damage, or a storage version above 3.7.
  static std::string open(std::unique_ptr<base::File> file, std::unique_ptr<CheckpointFile>& out);

  // "" or which of the ten buckets is missing. write_checkpoint() makes all of them, empty or not,
  // and so does etcd before it applies an entry: one that is missing has been damaged in its name.
  std::string check_buckets() const;
  // bbolt::Reader::check().
  std::string check_pages() { return reader_->check(); }
  // What check_pages() compares from the next opening on, for a file that came without it: `sum` is
  // that of all but the first kHeadBytes of its `size` bytes. Durable on return.
  static constexpr uint64_t kHeadBytes = 2 * bbolt::kPageSize;
  base::IoError keep_sum(uint32_t sum, uint64_t size);
  // 0: of an etcd that has applied nothing yet.
  Index index() const override { return index_; }
  Term term() const override { return term_; }
  // Damage that shows only during the walk ends it and is told by damage().
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override;
  const std::string& damage() const { return damage_; }
  // Whether rows may be sealed, to be read through a crypt::OpeningReader.
  bool sealed() const { return sealed_; }
  // Whether etcd 3.6 or later, or Keelson, has marked the file with its layout.
  bool has_storage_version() const { return has_storage_version_; }
  // From now on rows() shows this in place of the stored member of the same ID.
  void correct_member(const model::Member& member);

 private:
  std::string read_meta();
  bool empty();
  bool written_without_enforcing_auth();

  std::unique_ptr<base::File> file_;
  std::unique_ptr<bbolt::Reader> reader_;
  Index index_;
  Term term_;
  std::string damage_;
  bool sealed_ = false;
  bool has_storage_version_ = false;
  std::map<std::string, std::string, std::less<>> corrected_members_;  // rows by key
  bool add_unchecked_writes_ = false;  // rows() adds that row: see backends/auth_rows.h
};

}  // namespace keelson::native
