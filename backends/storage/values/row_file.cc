#include "backends/storage/values/row_file.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/base/check.h"
#include "api/base/digest.h"
#include "api/base/status.h"
#include "api/model/key_value.h"

namespace keelson::values {

void RowFile::set_decode(Decode decode) {
  auto shared = std::make_shared<const Decode>(std::move(decode));
  const base::Lock lock(mutex_);
  decode_.swap(shared);
}

void RowFile::add(const RowPlace& place) {
  const base::Lock lock(mutex_);
  KEELSON_CHECK(places_.empty() || places_.back().id() < place.id(), "rows are added in order");
  places_.push_back(place);
  rows_.store(places_.size(), std::memory_order_relaxed);
}

void RowFile::keep_first(size_t rows) {
  const base::Lock lock(mutex_);
  KEELSON_CHECK(rows <= places_.size(), "only rows that were added are kept");
  places_.resize(rows);
  rows_.store(rows, std::memory_order_relaxed);
}

std::optional<RowPlace> RowFile::find(model::RowId row,
                                      std::shared_ptr<const Decode>* decode) const {
  const base::Lock lock(mutex_);
  if (decode != nullptr) *decode = decode_;
  const auto found = std::partition_point(places_.begin(), places_.end(),
                                          [&](const RowPlace& each) { return each.id() < row; });
  return found != places_.end() && found->id() == row ? std::optional(*found) : std::nullopt;
}

absl::StatusOr<model::RecordRef> RowFile::read(const model::Record& evicted) const {
  std::shared_ptr<const Decode> decode;
  const std::optional<RowPlace> place = find(model::RowId::of(evicted), &decode);
  if (!place) return absl::NotFoundError("the file has no such row");
  std::string stored, decoded;
  KEELSON_RETURN_IF_ERROR(file_->read_at(place->offset, place->size, stored).status());
  if (stored.size() != place->size) return absl::DataLossError("the file is truncated");
  std::string_view row = stored;
  if (decode != nullptr) {
    KEELSON_ASSIGN_OR_RETURN(row, (*decode)(*place, stored, decoded));
  }
  model::KeyValue kv;
  if (!model::decode(row, kv) || kv.value.size() != evicted.value_size() ||
      base::crc32c(0, kv.value) != evicted.value_crc()) {
    return absl::DataLossError("checksum mismatch at offset " + std::to_string(place->offset));
  }
  return model::RecordRef::adopt(evicted.with_value(kv.value));
}

absl::StatusOr<model::RecordRef> RowFile::load(const model::Record& evicted) const {
  absl::StatusOr<model::RecordRef> loaded = read(evicted);
  if (loaded.ok()) return loaded;
  constexpr size_t kShownKeyBytes = 512;
  const std::string key = absl::CHexEscape(std::string(evicted.key().substr(0, kShownKeyBytes)));
  return base::with_context("cannot read revision " + std::to_string(evicted.mod()) + " from " +
                                name_ + " (key " + key + ")",
                            loaded.status());
}

void RowFile::prefetch(const model::Record& evicted) const {
  if (const std::optional<RowPlace> place = find(model::RowId::of(evicted), nullptr))
    file_->prefetch(place->offset, place->size);
}

}  // namespace keelson::values
