#include "backends/native/database/database_file.h"

#include <algorithm>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"

namespace keelson::native {

bool FileContents::is_readable_with(const crypt::Keyring& keyring) const {
  return std::ranges::all_of(seeds, [&](crypt::SeedId id) {
    return std::ranges::find(keyring.seeds, id, &crypt::WrappedSeed::id) != keyring.seeds.end();
  });
}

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
         (keys.encrypts() || !contents_->encrypted) && contents_->is_readable_with(keys.keyring());
}

bool DatabaseFile::is_visible_in(base::File& other) const {
  KEELSON_CHECK(contents_.has_value(), "the file has a checkpoint");
  const bbolt::FileState& pages = contents_->pages;
  std::string found;
  const absl::StatusOr<uint64_t> bytes = other.size();
  if (bytes.ok() && *bytes < pages.layout.size()) return false;
  return !other.read_at(pages.meta_page * bbolt::kPageSize, bbolt::kPageSize, found).ok() ||
         found == bbolt::meta_page(pages.txid, pages.layout, pages.meta_page);
}

uint64_t DatabaseFile::size() const {
  const absl::StatusOr<uint64_t> bytes = rows_->file().size();
  return bytes.ok() ? *bytes : contents_->pages.layout.size();
}

absl::Status DatabaseFile::mirror_meta_page(PacedFile& out) {
  absl::Status error = bbolt::mirror_meta_page(out, contents_->pages);
  if (!error.ok()) contents_.reset();
  return error;
}

absl::Status DatabaseFile::sync_loaded_state(PacedFile& out) {
  const bbolt::FileState& pages = contents_->pages;
  return pages.txid != 0 && pages.older_txid == 0 ? mirror_meta_page(out) : absl::OkStatus();
}

absl::Status DatabaseFile::confirm(const backends::CheckpointSource& source, PacedFile& out) {
  KEELSON_CHECK(contents_.has_value(), "only a file that can be appended to is confirmed");
  contents_->revision = source.revision();
  return sync_loaded_state(out);
}

bool DatabaseFile::is_shared() const {
  const absl::StatusOr<uint64_t> names = rows_->file().names();
  return !names.ok() || *names > 1 || !rows_->file().is_only_handle();
}

bool DatabaseFile::is_only_assumed_shared() const {
  const absl::StatusOr<uint64_t> names = rows_->file().names();
  if (!names.ok() || *names > 1) return false;
  return rows_->file().other_handles() == base::File::OtherHandles::kUnknown;
}

bool DatabaseFile::may_free_pages() {
  if (!is_shared()) return true;
  disregarded_reader_ = disregarded_reader_ || short_of_space_;
  return short_of_space_;
}

// A process that opens the file later starts from a meta page that does not lead to these pages.
void DatabaseFile::release_pages() {
  if (contents_->pages.can_release() && may_free_pages())
    contents_->pages.release(rows_->oldest_read());
}

absl::Status DatabaseFile::release_now(PacedFile& out, uint64_t min_truncated) {
  bbolt::FileState& pages = contents_->pages;
  if (pages.older_txid != pages.txid) KEELSON_RETURN_IF_ERROR(mirror_meta_page(out));
  release_pages();
  const uint64_t end = pages.free.end() * bbolt::kPageSize;
  if (size() < end + min_truncated) return absl::OkStatus();
  absl::Status error = mirror_meta_page(out);
  // Only now: a copy that has read the earlier high-water mark must find the file that long.
  if (error.ok() && may_free_pages()) error = base::truncate_in_steps(out, end);
  return error;
}

void DatabaseFile::relocate_small_buckets() {
  for (auto& [name, bucket] : contents_->pages.buckets) {
    for (const auto& leaf : std::exchange(bucket.leaves, {}))
      bucket.other_pages.push_back(leaf.place);
  }
  contents_->outdated = true;
}

absl::Status DatabaseFile::erase_free_pages(PacedFile& out) {
  const std::string zeros(bbolt::kLeafLimit, '\0');
  for (const bbolt::Extent& extent : contents_->pages.free.extents()) {
    const uint64_t end = extent.end() * bbolt::kPageSize;
    for (uint64_t at = extent.page * bbolt::kPageSize; at < end; at += zeros.size()) {
      KEELSON_RETURN_IF_ERROR(out.write_at(at, std::string_view(zeros).substr(0, end - at)));
    }
  }
  return out.sync_data();
}

absl::Status DatabaseFile::begin(PacedFile& out, bbolt::Transaction::Placed placed,
                                 std::optional<bbolt::Transaction>& transaction) {
  KEELSON_CHECK(contents_.has_value(), "the file can be changed");
  KEELSON_RETURN_IF_ERROR(sync_loaded_state(out));
  release_pages();
  size_before_ = size();
  transaction.emplace(out, contents_->pages, std::move(placed));
  return absl::OkStatus();
}

absl::Status DatabaseFile::commit(bbolt::Transaction& transaction, PacedFile& out,
                                  uint64_t min_txid, absl::Status filled) {
  absl::Status error = filled.ok() ? transaction.prepare() : std::move(filled);
  if (!error.ok()) {
    roll_back(out);
    return error;
  }
  error = transaction.commit(min_txid);
  if (!error.ok()) contents_.reset();
  return error;
}

// No meta page refers to the pages that are cut off, and the log may need their space.
void DatabaseFile::roll_back(PacedFile& out) {
  if (!rows_->file().truncate(size_before_).ok() || out.sync_failed()) contents_.reset();
}

}  // namespace keelson::native
