#include "backends/native/database/database_file.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"

namespace keelson::native {

using backends::Bucket;
using base::IoError;

namespace {
constexpr size_t kBytesBetweenLooks = size_t{4} << 20;

bool has_seeds(const crypt::Keyring& keyring, const std::vector<crypt::SeedId>& seeds) {
  return std::ranges::all_of(seeds, [&](crypt::SeedId id) {
    return std::ranges::find(keyring.seeds, id, &crypt::WrappedSeed::id) != keyring.seeds.end();
  });
}

// Until re-encryption has replaced the file, its older rows need the retired seeds too.
crypt::Keyring keyring_for(const crypt::Keys& keys, const FileContents& contents) {
  crypt::Keyring in_use = keys.portable_keyring();
  return has_seeds(in_use, contents.seeds) ? in_use : keys.keyring();
}
}  // namespace

DatabaseFile::DatabaseFile(std::shared_ptr<base::File> file, const std::string& path,
                           size_t min_value_bytes)
    : rows_(std::make_shared<values::RowFile>(std::move(file), path)),
      min_value_bytes_(min_value_bytes) {}

void DatabaseFile::add_row(const values::RowPlace& place) {
  if (place.size >= min_value_bytes_) rows_->add(place);
}

void DatabaseFile::decrypt_with(std::shared_ptr<const crypt::Keys> keys) {
  rows_->set_decode([keys = std::move(keys)](const values::RowPlace& place, std::string_view stored,
                                             std::string& buffer) {
    char row_key[17];
    base::store_be64(row_key, static_cast<uint64_t>(place.main));
    row_key[8] = '_';
    base::store_be64(row_key + 9, place.sub);
    return crypt::decrypt_key_row(*keys, {row_key, sizeof row_key}, stored, buffer);
  });
}

bool DatabaseFile::can_append(const backends::CheckpointSource& source, const crypt::Keys& keys) {
  if (!contents_) return false;
  if (contents_->pages.txid == 0) return true;
  return source.removed_through() <= contents_->revision &&
         (keys.encrypts() || !contents_->encrypted) && has_seeds(keys.keyring(), contents_->seeds);
}

bool DatabaseFile::is_visible_in(base::File& other) const {
  KEELSON_CHECK(contents_.has_value(), "the file has a checkpoint");
  const bbolt::FileState& pages = contents_->pages;
  std::string found;
  return other.read_at(pages.meta_page * bbolt::kPageSize, bbolt::kPageSize, found).ok() &&
         found == bbolt::meta_page(pages.txid, pages.layout, pages.meta_page);
}

IoError DatabaseFile::sync_loaded_state(PacedFile& out) {
  if (synced_ || contents_->pages.txid == 0) return {};
  IoError error = bbolt::sync_meta_page(out, contents_->pages);
  synced_ = error.ok();
  return error;
}

IoError DatabaseFile::confirm(const backends::CheckpointSource& source, PacedFile& out) {
  KEELSON_CHECK(contents_.has_value(), "only a file that can be appended to is confirmed");
  contents_->revision = source.revision();
  IoError error = sync_loaded_state(out);
  if (!error.ok()) roll_back(error, rows_->rows());
  return error;
}

IoError DatabaseFile::add_keys(const backends::CheckpointSource& source,
                               bbolt::Transaction& transaction,
                               absl::FunctionRef<bool()> go_on) const {
  IoError error;
  size_t bytes = 0;
  const backends::RowVisitor add = [&](std::string_view key, std::string_view value) {
    error = transaction.add(key, value);
    bytes += key.size() + value.size();
    if (!error.ok() || bytes < kBytesBetweenLooks) return error.ok();
    bytes = 0;
    if (!go_on()) error = {ECANCELED, "a checkpoint"};
    return error.ok();
  };
  if (contents_->pages.txid == 0) {
    source.rows(Bucket::kKey, add);
  } else {
    source.key_rows_after(contents_->revision, add);
    if (error.ok() && source.removed_through() > contents_->revision)
      return {EAGAIN, "a compaction removed rows during the checkpoint"};
  }
  return error.ok() ? read_error(source) : error;
}

IoError DatabaseFile::add_buckets(const backends::CheckpointSource& source, FileContents& next,
                                  bbolt::Transaction& transaction,
                                  absl::FunctionRef<bool()> go_on) const {
  IoError error;
  for (int i = 0; error.ok() && i < backends::kBucketCount; ++i) {
    const auto bucket = static_cast<Bucket>(i);
    transaction.begin_bucket(backends::bucket_name(bucket), bucket == Bucket::kKey);
    if (bucket == Bucket::kKey) {
      error = add_keys(source, transaction, go_on);
    } else {
      source.rows(bucket, [&](std::string_view key, std::string_view value) {
        if (bucket == Bucket::kMeta && key == kFinishedCompactionRow) {
          if (contents_->pages.txid == 0) next.finished_compaction = value;
          if (next.finished_compaction.empty()) return true;
          value = next.finished_compaction;
        }
        error = transaction.add(key, value);
        return error.ok();
      });
    }
    transaction.end_bucket();
  }
  return error.ok() ? transaction.prepare() : error;
}

IoError DatabaseFile::append(const backends::CheckpointSource& source,
                             const std::shared_ptr<const crypt::Keys>& keys, PacedFile& out,
                             absl::FunctionRef<bool()> go_on) {
  KEELSON_CHECK(contents_.has_value(), "the file can be appended to");
  const size_t rows_before = rows_->rows();
  FileContents next{{}, source.revision(), contents_->finished_compaction, {}, keys->encrypts()};
  const crypt::Keyring keyring = keyring_for(*keys, *contents_);
  const crypt::EncryptingSource encrypted(source, keys, keyring);
  bbolt::Transaction transaction(
      out, contents_->pages, [this](std::string_view key, uint64_t offset, size_t size) {
        const std::optional<model::RowId> row = model::parse_row_id(key);
        if (row) add_row({row->main, row->sub, static_cast<uint32_t>(size), offset});
      });
  IoError error = sync_loaded_state(out);
  if (error.ok())
    error = add_buckets(next.encrypted ? encrypted : source, next, transaction, go_on);
  if (!error.ok()) {
    roll_back(error, rows_before);
    return error;
  }
  if (error = transaction.commit(txid_of(source)); !error.ok()) {
    contents_.reset();
    return error;
  }
  if (next.encrypted) {
    for (const crypt::WrappedSeed& seed : keyring.seeds) next.seeds.push_back(seed.id);
    decrypt_with(keys);
  }
  next.pages = transaction.take_state();
  contents_ = std::move(next);
  synced_ = true;
  return {};
}

// No meta page refers to the pages that are cut off, so no reader needs them. The log may.
void DatabaseFile::roll_back(const IoError& error, size_t rows) {
  rows_->keep_first(rows);
  const bool truncated = rows_->file().truncate(contents_->pages.layout.size()).ok();
  const bool temporary = error.code == ENOSPC || error.code == EDQUOT || error.code == ECANCELED;
  if (!truncated || !temporary) contents_.reset();
}

}  // namespace keelson::native
