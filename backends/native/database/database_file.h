// One database file of a running member: the rows that evicted values are read from, and what it
// takes to append a checkpoint. See docs/decisions/0015-values-on-disk.md.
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
  Revision revision = -1;  // it lacks no row up to here, apart from compacted ones
  // meta/finishedCompactRev, "" if there is none. It keeps this value, because the rows of later
  // compactions stay in the file.
  std::string finished_compaction;
  std::vector<crypt::SeedId> seeds;  // that its rows may be encrypted with
  bool encrypted = false;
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
  // Whether `other` shows this file's last checkpoint. REQUIRES: contents().
  bool is_visible_in(base::File& other) const;

 private:
  base::IoError sync_loaded_state(PacedFile& out);
  base::IoError add_keys(const backends::CheckpointSource& source, bbolt::Transaction& transaction,
                         absl::FunctionRef<bool()> go_on) const;
  base::IoError add_buckets(const backends::CheckpointSource& source, FileContents& next,
                            bbolt::Transaction& transaction, absl::FunctionRef<bool()> go_on) const;
  void roll_back(const base::IoError& error, size_t rows);

  const std::shared_ptr<values::RowFile> rows_;
  const size_t min_value_bytes_;
  std::optional<FileContents> contents_;
  bool synced_ = false;  // this process has made the meta page in effect durable
};

inline constexpr std::string_view kFinishedCompactionRow = "finishedCompactRev";
inline constexpr std::string_view kScheduledCompactionRow = "scheduledCompactRev";

}  // namespace keelson::native
