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
  if (uint64_t bytes = 0; other.size(bytes).ok() && bytes < pages.layout.size()) return false;
  return !other.read_at(pages.meta_page * bbolt::kPageSize, bbolt::kPageSize, found).ok() ||
         found == bbolt::meta_page(pages.txid, pages.layout, pages.meta_page);
}

uint64_t DatabaseFile::size() const {
  uint64_t bytes = 0;
  return rows_->file().size(bytes).ok() ? bytes : contents_->pages.layout.size();
}

IoError DatabaseFile::mirror_meta_page(PacedFile& out) {
  IoError error = bbolt::mirror_meta_page(out, contents_->pages);
  if (!error.ok()) contents_.reset();
  return error;
}

IoError DatabaseFile::sync_loaded_state(PacedFile& out) {
  const bbolt::FileState& pages = contents_->pages;
  return pages.txid != 0 && pages.older_txid == 0 ? mirror_meta_page(out) : IoError{};
}

IoError DatabaseFile::confirm(const backends::CheckpointSource& source, PacedFile& out) {
  KEELSON_CHECK(contents_.has_value(), "only a file that can be appended to is confirmed");
  contents_->revision = source.revision();
  return sync_loaded_state(out);
}

// A process that opens the file later starts from a meta page that does not lead to these pages.
void DatabaseFile::release_pages() {
  if (contents_->pages.can_release() && !is_shared())
    contents_->pages.release(rows_->oldest_read());
}

IoError DatabaseFile::release_now(PacedFile& out, uint64_t min_truncated) {
  bbolt::FileState& pages = contents_->pages;
  if (pages.older_txid != pages.txid) {
    if (IoError error = mirror_meta_page(out); !error.ok()) return error;
  }
  release_pages();
  const uint64_t end = pages.free.end() * bbolt::kPageSize;
  if (size() < end + min_truncated) return {};
  IoError error = mirror_meta_page(out);
  // Only now: a copy that has read the earlier high-water mark must find the file that long.
  if (error.ok() && !is_shared()) error = base::truncate_in_steps(out, end);
  return error;
}

void DatabaseFile::relocate_small_buckets() {
  for (auto& [name, bucket] : contents_->pages.buckets) {
    for (const auto& leaf : std::exchange(bucket.leaves, {}))
      bucket.other_pages.push_back(leaf.place);
  }
  contents_->outdated = true;
}

IoError DatabaseFile::erase_free_pages(PacedFile& out) {
  const std::string zeros(bbolt::kLeafLimit, '\0');
  for (const bbolt::Extent& extent : contents_->pages.free.extents()) {
    const uint64_t end = extent.end() * bbolt::kPageSize;
    for (uint64_t at = extent.page * bbolt::kPageSize; at < end; at += zeros.size()) {
      IoError error = out.write_at(at, std::string_view(zeros).substr(0, end - at));
      if (!error.ok()) return error;
    }
  }
  return out.sync_data();
}

IoError DatabaseFile::transact(PacedFile& out, uint64_t min_txid, bbolt::Transaction::Placed placed,
                               absl::FunctionRef<IoError(bbolt::Transaction&)> fill) {
  KEELSON_CHECK(contents_.has_value(), "the file can be changed");
  if (IoError error = sync_loaded_state(out); !error.ok()) return error;
  release_pages();
  const uint64_t size_before = size();
  bbolt::Transaction transaction(out, contents_->pages, std::move(placed));
  IoError error = fill(transaction);
  if (error.ok()) error = transaction.prepare();
  if (error.ok()) {
    error = transaction.commit(min_txid);
    if (!error.ok()) contents_.reset();
    return error;
  }
  // No meta page refers to the pages that are cut off, and the log may need their space.
  if (!rows_->file().truncate(size_before).ok() || out.sync_failed()) contents_.reset();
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

IoError DatabaseFile::add_buckets(const backends::CheckpointSource& source, std::string& finished,
                                  bbolt::Transaction& transaction,
                                  absl::FunctionRef<bool()> go_on) const {
  IoError error;
  for (int i = 0; error.ok() && i < backends::kBucketCount; ++i) {
    const auto bucket = static_cast<Bucket>(i);
    if (bucket == Bucket::kKey) {
      const size_t end = contents_->pages.large.leaves().size();
      transaction.begin_splice(backends::bucket_name(bucket), end, end);
      error = add_keys(source, transaction, go_on);
    } else {
      transaction.begin_bucket(backends::bucket_name(bucket));
      source.rows(bucket, [&](std::string_view key, std::string_view value) {
        if (bucket == Bucket::kMeta && key == kFinishedCompactionRow) {
          if (contents_->pages.txid == 0) finished = value;
          if (finished.empty()) return true;
          value = finished;
        }
        error = transaction.add(key, value);
        return error.ok();
      });
    }
    transaction.end_bucket();
  }
  return error;
}

IoError DatabaseFile::append(const backends::CheckpointSource& source,
                             const std::shared_ptr<const crypt::Keys>& keys, PacedFile& out,
                             absl::FunctionRef<bool()> go_on) {
  KEELSON_CHECK(contents_.has_value(), "the file can be appended to");
  const size_t rows_before = rows_->rows();
  const crypt::Keyring keyring = keyring_for(*keys, *contents_);
  const crypt::EncryptingSource encrypted(source, keys, keyring);
  std::string finished = contents_->finished_compaction;
  const auto placed = [this](std::string_view key, uint64_t offset, size_t size) {
    const std::optional<model::RowId> row = model::parse_row_id(key);
    if (row) add_row({row->main, row->sub, static_cast<uint32_t>(size), offset});
  };
  IoError error = transact(out, txid_of(source), placed, [&](bbolt::Transaction& transaction) {
    return add_buckets(keys->encrypts() ? encrypted : source, finished, transaction, go_on);
  });
  if (!error.ok()) {
    if (contents_) rows_->keep_first(rows_before);
    if (error.code != ENOSPC && error.code != ECANCELED) contents_.reset();
    return error;
  }
  contents_->revision = source.revision();
  contents_->compacted = source.compacted();
  contents_->finished_compaction = std::move(finished);
  contents_->encrypted = keys->encrypts();
  contents_->outdated = false;
  contents_->seeds.clear();
  if (!keys->encrypts()) return {};
  for (const crypt::WrappedSeed& seed : keyring.seeds) contents_->seeds.push_back(seed.id);
  decrypt_with(keys);
  return {};
}

}  // namespace keelson::native
