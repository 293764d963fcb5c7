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

std::deque<RowPlace>::iterator RowFile::lower_bound(model::RowId row) const {
  return std::ranges::lower_bound(places_, row, {}, &RowPlace::id);
}

void RowFile::move(std::span<const RowRange> replaced, std::span<const RowPlace> places,
                   uint64_t version) {
  const base::Lock lock(mutex_);
  KEELSON_CHECK(version > *versions_.back(), "versions ascend");
  for (const auto& [from, to] : replaced) {
    for (auto at = lower_bound(from); at != places_.end() && at->id() < to; ++at) at->size = 0;
  }
  for (const RowPlace& place : places) {
    const auto at = lower_bound(place.id());
    if (at != places_.end() && at->id() == place.id()) *at = place;
  }
  versions_.push_back(std::make_shared<const uint64_t>(version));
}

void RowFile::forget_removed() {
  const base::Lock lock(mutex_);
  std::erase_if(places_, [](const RowPlace& place) { return place.size == 0; });
  rows_.store(places_.size(), std::memory_order_relaxed);
}

uint64_t RowFile::oldest_read() {
  const base::Lock lock(mutex_);
  while (versions_.size() > 1 && versions_.front().use_count() == 1) versions_.pop_front();
  return versions_.size() > 1 ? *versions_.front() : UINT64_MAX;
}

std::optional<RowFile::Found> RowFile::find(model::RowId row) const {
  const base::Lock lock(mutex_);
  const auto found = lower_bound(row);
  if (found == places_.end() || found->id() != row || found->size == 0) return std::nullopt;
  return Found{*found, decode_, versions_.back()};
}

absl::StatusOr<model::RecordRef> RowFile::read(const Found& found,
                                               const model::Record& evicted) const {
  std::string stored;
  KEELSON_RETURN_IF_ERROR(file_->read_at(found.place.offset, found.place.size, stored));
  return parse(found, stored, evicted);
}

model::RecordRef RowFile::load_cached(const model::Record& evicted) const {
  const std::optional<Found> found = find(model::RowId::of(evicted));
  std::string stored;
  if (!found || !file_->read_cached(found->place.offset, found->place.size, stored)) return {};
  return parse(*found, stored, evicted).value_or(model::RecordRef());
}

absl::StatusOr<model::RecordRef> RowFile::parse(const Found& found, std::string_view stored,
                                                const model::Record& evicted) {
  const auto& [place, decode, version] = found;
  std::string decoded;
  if (stored.size() != place.size) return absl::DataLossError("the file is truncated");
  std::string_view row = stored;
  if (decode != nullptr) {
    KEELSON_ASSIGN_OR_RETURN(row, (*decode)(place, stored, decoded));
  }
  model::KeyValue kv;
  if (!model::decode(row, kv) || kv.value.size() != evicted.value_size() ||
      base::crc32c(0, kv.value) != evicted.value_crc()) {
    return absl::DataLossError("checksum mismatch at offset " + std::to_string(place.offset));
  }
  return model::RecordRef::adopt(evicted.with_value(kv.value));
}

absl::StatusOr<model::RecordRef> RowFile::load(const model::Record& evicted,
                                               const Pause& pause) const {
  using std::chrono::milliseconds;
  // A network volume may fail for a moment.
  static constexpr base::Duration kRetryDelays[] = {milliseconds(10), milliseconds(100),
                                                    milliseconds(1000)};
  const std::optional<Found> found = find(model::RowId::of(evicted));
  absl::StatusOr<model::RecordRef> loaded =
      found ? read(*found, evicted) : absl::NotFoundError("the file has no such row");
  for (const base::Duration delay : kRetryDelays) {
    if (loaded.ok() || !found || !pause) break;
    // Wrong bytes do not change with time, but they may be wrong in the system's cache only.
    const bool wrong = absl::IsDataLoss(loaded.status());
    wrong ? file_->forget_cached() : pause(delay);
    loaded = read(*found, evicted);
    if (wrong) break;
  }
  if (loaded.ok()) return loaded;
  constexpr size_t kShownKeyBytes = 512;
  const std::string key = absl::CHexEscape(std::string(evicted.key().substr(0, kShownKeyBytes)));
  return base::with_context("cannot read revision " + std::to_string(evicted.mod()) + " from " +
                                name_ + " (key " + key + ")",
                            loaded.status());
}

void RowFile::prefetch(const model::Record& evicted) const {
  if (const std::optional<Found> found = find(model::RowId::of(evicted)))
    file_->prefetch(found->place.offset, found->place.size);
}

}  // namespace keelson::values
