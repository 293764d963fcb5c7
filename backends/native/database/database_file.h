// One database file of a running member: the rows that evicted values are read from, and the
// transactions that change it. See docs/decisions/0015-values-on-disk.md and 0017-page-reuse.md.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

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
  // Set while the engine has later rows whose values the file lacks (without_compacted_values.h).
  std::optional<Revision> loadable_through;
  // meta/finishedCompactRev, "" if there is none. The rows of later compactions may still be there.
  std::string finished_compaction;
  std::vector<crypt::SeedId> seeds;  // that its rows may be encrypted with
  bool encrypted = false;
  bool outdated = false;  // the next checkpoint is needed even if nothing was applied

  bool is_readable_with(const crypt::Keyring& keyring) const;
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

  // Whether the file plus the newer rows of `source` would be that state, so that a
  // CheckpointTransaction can save it.
  bool can_append(const backends::CheckpointSource& source, const crypt::Keys& keys);
  // Notes that the file has the state of `source` already, and makes sure that it is durable.
  absl::Status confirm(const backends::CheckpointSource& source, PacedFile& out);
  // Whether `other` shows this file's last checkpoint. True if it cannot be read, since a new file
  // needs room that the disk may lack. REQUIRES: contents().
  bool is_visible_in(base::File& other) const;

  // The rest REQUIRES contents(). `out` is the file itself, paced.

  absl::Status begin(PacedFile& out, bbolt::Transaction::Placed placed,
                     std::optional<bbolt::Transaction>& transaction);
  // Rolls back instead if `filled` is an error. After an error the file has its earlier state,
  // unless a sync has failed.
  absl::Status commit(bbolt::Transaction& transaction, PacedFile& out, uint64_t min_txid,
                      absl::Status filled);
  void roll_back(PacedFile& out);

  // Whether another process may be copying the file, or keeps a hard link to it.
  bool is_shared() const;
  // Whether replaced pages may be freed: a shared file gives them up only to prevent NOSPACE.
  bool may_free_pages();
  void set_short_of_space(bool short_of_space) { short_of_space_ = short_of_space; }
  // Whether is_shared() only holds because the system cannot tell, as for a file of another owner.
  bool is_only_assumed_shared() const;
  // Whether may_free_pages() has disregarded a reader since the last call.
  bool take_disregarded_reader() { return std::exchange(disregarded_reader_, false); }
  // Frees the replaced pages now instead of two transactions later. Returns the free end of the
  // file to the file system if that is at least `min_truncated` bytes.
  absl::Status release_now(PacedFile& out, uint64_t min_truncated);
  // Makes the next checkpoint write all small buckets again, to the lowest free pages.
  void relocate_small_buckets();
  void set_finished_compaction(std::string row) { contents_->finished_compaction = std::move(row); }
  void set_loadable_through(std::optional<Revision> last) { contents_->loadable_through = last; }
  // Overwrites the free pages, which may hold deleted values.
  absl::Status erase_free_pages(PacedFile& out);
  uint64_t size() const;  // in bytes

 private:
  friend class CheckpointTransaction;

  absl::Status mirror_meta_page(PacedFile& out);
  absl::Status sync_loaded_state(PacedFile& out);
  void release_pages();

  const std::shared_ptr<values::RowFile> rows_;
  const size_t min_value_bytes_;
  std::optional<FileContents> contents_;
  uint64_t size_before_ = 0;  // the open transaction
  bool short_of_space_ = false, disregarded_reader_ = false;
};

inline constexpr std::string_view kFinishedCompactionRow = "finishedCompactRev";
inline constexpr std::string_view kScheduledCompactionRow = "scheduledCompactRev";

}  // namespace keelson::native
