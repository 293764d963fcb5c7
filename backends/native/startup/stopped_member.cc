#include "backends/native/startup/stopped_member.h"

#include <string_view>
#include <utility>

#include "backends/native/startup/member_id.h"

namespace keelson::native {

StoppedMember::StoppedMember(base::FileSystem& files, const std::string& database,
                             std::string wal_dir)
    : files_(files), wal_dir_(std::move(wal_dir)) {
  absl::StatusOr<std::unique_ptr<base::File>> file = files.open(database, base::OpenMode::kRead, 0);
  if (!file.ok()) return;
  has_database_file_ = true;
  rows_ = CheckpointFile::open(*std::move(file)).value_or(nullptr);
}

// A seed is at term 1, and the first election raises the term.
bool StoppedMember::is_unserved_seed() {
  if (rows_ == nullptr || rows_->term() > Term(1) || log() == nullptr) return false;
  const bool has_had_no_election = log_.restored_at != Index() && log_.state.term == Term(1);
  return has_had_no_election && log_.last == rows_->index();
}

bool StoppedMember::may_have_writes() {
  if (!has_database_file_) return files_.exists(wal_dir_);
  if (rows_ == nullptr || has_keys()) return true;
  return log() == nullptr || log_.last > rows_->index();
}

backends::LogEnd StoppedMember::log_end() {
  Metadata metadata;
  if (log() == nullptr || !decode(log_.metadata, metadata)) return {};
  return {metadata.cluster, metadata.member, log_.last};
}

bool StoppedMember::has_keys() {
  bool found = false;
  rows_->rows(backends::Bucket::kKey, [&](std::string_view, std::string_view) {
    found = true;
    return false;
  });
  return found;
}

const wal::Recovered* StoppedMember::log() {
  if (rows_ == nullptr) return nullptr;
  if (!log_status_) log_status_ = wal::recover(files_, wal_dir_, rows_->index(), log_);
  return log_status_->ok() ? &log_ : nullptr;
}

}  // namespace keelson::native
