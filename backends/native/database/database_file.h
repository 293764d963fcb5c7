// One database file of a running member: the rows that evicted values are read from, and the
// transactions that change it. See docs/decisions/0015-values-on-disk.md and 0017-page-reuse.md.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "backends/contract/checkpoint.h"
#include "backends/native/database/paced_file.h"
#include "backends/storage/bbolt/transaction.h"
#include "backends/storage/crypt/keys/keys.h"
#include "backends/storage/values/row_file.h"

namespace keelson::native {

// What a database file holds.
struct FileContents {
  bbolt::FileState pages;
  Revision revision = -1;   // it lacks no row up to here, apart from compacted ones
  Revision compacted = -1;  // meta/scheduledCompactRev
  // meta/finishedCompactRev, "" if there is none. The rows of later compactions may still be there.
  std::string finished_compaction;
  std::vector<crypt::SeedId> seeds;  // that its rows may be encrypted with
  bool encrypted = false;
  bool outdated = false;  // the next checkpoint is needed even if nothing was applied
};

// One thread at a time, except that rows() is thread-safe.
class DatabaseFile {
 public:
  // Nothing can be appended before set_contents(). The default FileContents is an empty file's.
  DatabaseFile(std::shared_ptr<base::File> file, const std::string& path, size_t min_value_bytes);

  const std::shared_ptr<values::RowFile>& rows() const { return rows_; }
  // Notes where a row is, if its value can be evicted.
  void add_row(const values::RowPlace& place);
  // The keys that rows are decrypted with from now on.
  void decrypt_with(std::shared_ptr<const crypt::Keys> keys);
  void set_contents(std::optional<FileContents> contents) { contents_ = std::move(contents); }
  // Null if the file cannot be appended to.
  const FileContents* contents() const { return contents_ ? &*contents_ : nullptr; }

  // Whether the file plus the newer rows of `source` would be that state.
  bool can_append(const backends::CheckpointSource& source, const crypt::Keys& keys);
  // Brings the file to the state of `source`, durably. `out` is the file itself, paced. `go_on` is
  // called every few megabytes; false ends it with ECANCELED. After an error the file has its
  // earlier state, unless a sync has failed. REQUIRES: can_append().
  base::IoError append(const backends::CheckpointSource& source,
                       const std::shared_ptr<const crypt::Keys>& keys, PacedFile& out,
                       absl::FunctionRef<bool()> go_on);
  // Notes that the file has the state of `source` already, and makes sure that it is durable.
  base::IoError confirm(const backends::CheckpointSource& source, PacedFile& out);
  // Whether `other` shows this file's last checkpoint. True if it cannot be read, since a new file
  // needs room that the disk may lack. REQUIRES: contents().
  bool is_visible_in(base::File& other) const;

  // The rest is for reclaiming space. REQUIRES: contents().

  // Commits what `fill` adds to a transaction. Errors as for append().
  base::IoError transact(PacedFile& out, uint64_t min_txid, bbolt::Transaction::Placed placed,
                         absl::FunctionRef<base::IoError(bbolt::Transaction&)> fill);
  // Whether another process may be copying the file, so that replaced pages cannot be freed.
  bool is_shared() const { return !rows_->file().is_only_handle(); }
  // Frees the replaced pages now instead of two transactions later. Returns the free end of the
  // file to the file system if that is at least `min_truncated` bytes.
  base::IoError release_now(PacedFile& out, uint64_t min_truncated);
  // Makes the next checkpoint write all small buckets again, to the lowest free pages.
  void relocate_small_buckets();
  void set_finished_compaction(std::string row) { contents_->finished_compaction = std::move(row); }
  // Overwrites the free pages, which may hold deleted values.
  base::IoError erase_free_pages(PacedFile& out);
  uint64_t size() const;  // in bytes

 private:
  base::IoError mirror_meta_page(PacedFile& out);
  base::IoError sync_loaded_state(PacedFile& out);
  void release_pages();
  base::IoError add_keys(const backends::CheckpointSource& source, bbolt::Transaction& transaction,
                         absl::FunctionRef<bool()> go_on) const;
  base::IoError add_buckets(const backends::CheckpointSource& source, std::string& finished,
                            bbolt::Transaction& transaction, absl::FunctionRef<bool()> go_on) const;

  const std::shared_ptr<values::RowFile> rows_;
  const size_t min_value_bytes_;
  std::optional<FileContents> contents_;
};

inline constexpr std::string_view kFinishedCompactionRow = "finishedCompactRev";
inline constexpr std::string_view kScheduledCompactionRow = "scheduledCompactRev";

}  // namespace keelson::native
