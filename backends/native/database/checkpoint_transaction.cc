#include "backends/native/database/checkpoint_transaction.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/native/database/checkpoint_file.h"

namespace keelson::native {

using backends::Bucket;

namespace {
const FileContents& contents_of(const DatabaseFile& file) {
  KEELSON_CHECK(file.contents() != nullptr, "the file can be appended to");
  return *file.contents();
}

// Until re-encryption has replaced the file, its older rows need the retired seeds too.
crypt::Keyring keyring_for(const crypt::Keys& keys, const FileContents& contents) {
  crypt::Keyring in_use = keys.portable_keyring();
  return contents.is_readable_with(in_use) ? in_use : keys.keyring();
}
}  // namespace

CheckpointTransaction::CheckpointTransaction(DatabaseFile& file,
                                             const backends::CheckpointSource& source,
                                             std::shared_ptr<const crypt::Keys> keys,
                                             PacedFile& out)
    : file_(file),
      source_(source),
      keys_(std::move(keys)),
      out_(out),
      keyring_(keyring_for(*keys_, contents_of(file))),
      encrypted_(source, keys_, keyring_),
      first_(file.contents()->pages.txid == 0),
      rows_before_(file.rows()->rows()),
      written_(file.contents()->revision),
      finished_compaction_(file.contents()->finished_compaction) {}

absl::Status CheckpointTransaction::begin() {
  const auto placed = [this](std::string_view key, uint64_t offset, size_t size) {
    const std::optional<model::RowId> row = model::parse_row_id(key);
    if (row) file_.add_row({row->main, row->sub, static_cast<uint32_t>(size), offset});
  };
  KEELSON_RETURN_IF_ERROR(file_.begin(out_, placed, transaction_));
  const size_t end = file_.contents()->pages.large.leaves().size();
  transaction_->begin_splice(backends::bucket_name(Bucket::kKey), end, end);
  return absl::OkStatus();
}

absl::Status CheckpointTransaction::add_keys(uint64_t max_bytes, bool& more) {
  absl::Status error;
  uint64_t bytes = 0;
  stored().key_rows_after(written_, [&](std::string_view key, std::string_view value) {
    const auto revision = static_cast<Revision>(base::load_be64(key.data()));
    more = bytes >= max_bytes && revision != written_;
    if (more) return false;
    written_ = revision;
    bytes += key.size() + value.size();
    error = transaction_->add(key, value);
    return error.ok();
  });
  return error.ok() ? read_error(source_) : error;
}

// The rows of compactions stay in the file, so only a new one may call them finished.
absl::Status CheckpointTransaction::add_small_buckets() {
  absl::Status error;
  for (int i = 0; error.ok() && i < backends::kBucketCount; ++i) {
    const auto bucket = static_cast<Bucket>(i);
    if (bucket == Bucket::kKey) continue;
    transaction_->begin_bucket(backends::bucket_name(bucket));
    stored().rows(bucket, [&](std::string_view key, std::string_view value) {
      if (bucket == Bucket::kMeta && key == kFinishedCompactionRow) {
        if (first_) finished_compaction_ = value;
        if (finished_compaction_.empty()) return true;
        value = finished_compaction_;
      }
      error = transaction_->add(key, value);
      return error.ok();
    });
    transaction_->end_bucket();
  }
  return error;
}

StepResult CheckpointTransaction::step(uint64_t max_bytes, uint32_t log_crc) {
  absl::Status error = transaction_ ? absl::OkStatus() : begin();
  if (!error.ok()) return abort(StepResult::of(error));
  bool more = false;
  error = add_keys(max_bytes, more);
  if (error.ok() && more) return {Outcome::kMore};
  if (error.ok() && !first_ && source_.removed_through() > file_.contents()->revision) {
    file_.roll_back(out_);  // a compaction has removed rows before they were written
    return abort({Outcome::kNeedsRewrite});
  }
  if (error.ok()) {
    transaction_->end_bucket();
    error = add_small_buckets();
  }
  transaction_->set_stamp({source_.index().value(), log_crc});
  error = file_.commit(*transaction_, out_, txid_of(source_), std::move(error));
  if (!error.ok()) return abort(StepResult::of(error));
  note_contents();
  return {};
}

StepResult CheckpointTransaction::sync_written() {
  absl::Status error = transaction_->write_pages();
  if (error.ok()) error = out_.sync_written();
  if (error.ok()) return {Outcome::kMore};
  file_.roll_back(out_);
  return abort(StepResult::of(error));
}

StepResult CheckpointTransaction::abort(StepResult result) {
  if (file_.contents() != nullptr) file_.rows()->keep_first(rows_before_);
  if (result.outcome != Outcome::kNoRoom) file_.set_contents(std::nullopt);
  return result;
}

void CheckpointTransaction::note_contents() {
  FileContents& contents = *file_.contents_;
  contents.revision = source_.revision();
  contents.compacted = source_.compacted();
  contents.finished_compaction = std::move(finished_compaction_);
  contents.encrypted = keys_->encrypts();
  contents.outdated = false;
  contents.seeds.clear();
  if (!keys_->encrypts()) return;
  for (const crypt::WrappedSeed& seed : keyring_.seeds) contents.seeds.push_back(seed.id);
  file_.decrypt_with(keys_);
}

}  // namespace keelson::native
