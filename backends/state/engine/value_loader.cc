#include "backends/state/engine/value_loader.h"

#include <algorithm>

#include "api/base/check.h"

namespace keelson::engine {
namespace {

// A response with more records is part of a scan, which says nothing about what is read next.
constexpr size_t kMaxHotRecords = 64;

}  // namespace

absl::StatusOr<model::RecordRef> load_evicted(const CacheOptions& cache,
                                              const model::Record& evicted) {
  KEELSON_CHECK(cache.values != nullptr, "only an engine with a value store evicts");
  absl::StatusOr<model::RecordRef> loaded = cache.values->load(evicted);
  if (!loaded.ok() && cache.on_unreadable) cache.on_unreadable(loaded.status());
  return loaded;
}

bool ValueLoader::within_limit(int64_t more_bytes) {
  const int64_t limit = cache_.options().response_bytes;
  if (error_ == model::Error::kNone && limit != 0 && loaded_bytes_ + more_bytes > limit)
    error_ = model::Error::kResponseExceedsMemory;
  return error_ == model::Error::kNone;
}

bool ValueLoader::admit(std::span<const model::Record* const> records) {
  if (mode_ == Evicted::kOmit) return false;
  if (cache_.options().values == nullptr) return true;
  hot_ = records.size() <= kMaxHotRecords;
  int64_t evicted_bytes = 0;
  for (const model::Record* record : records) {
    if (record->evicted()) {
      evicted_bytes += static_cast<int64_t>(record->value_size());
    } else if (hot_) {
      record->mark_used();
    }
  }
  if (evicted_bytes != 0 && mode_ == Evicted::kFail) error_ = model::Error::kValueEvicted;
  if (!within_limit(evicted_bytes)) return false;
  if (evicted_bytes == 0 || records.size() == 1) return true;
  for (const model::Record* record : records) {
    if (record->evicted()) cache_.options().values->prefetch(*record);
  }
  return true;
}

model::RecordRef ValueLoader::load(const model::Record& evicted) {
  if (mode_ == Evicted::kFail) error_ = model::Error::kValueEvicted;
  if (error_ != model::Error::kNone) return {};
  absl::StatusOr<model::RecordRef> loaded = load_evicted(cache_.options(), evicted);
  if (!loaded.ok()) {
    error_ = model::Error::kValueUnreadable;
    return {};
  }
  cache_.offer(*loaded, hot_);
  return *std::move(loaded);
}

model::RecordRef ValueLoader::share(const model::Record& record) {
  if (!record.evicted()) return share_record(record);
  const auto size = static_cast<int64_t>(record.value_size());
  if (!within_limit(size)) return {};
  loaded_bytes_ += size;
  return load(record);
}

void ValueLoader::append(const model::Record& record, char tag, std::string& out) {
  out.push_back(tag);
  if (!record.evicted()) [[likely]] {
    out.append(record.field_body());
  } else if (const model::RecordRef loaded = share(record)) {
    out.append(loaded->field_body());
  }
}

model::RecordRef ValueLoader::require(const model::Record& record) {
  model::RecordRef whole = record.evicted() ? load(record) : share_record(record);
  if (!whole) undecided_ = true;
  return whole;
}

bool ValueLoader::keep(const model::Record& record) {
  if (record.evicted()) kept_.emplace_back(&record, require(record));
  return !undecided_;
}

std::string_view ValueLoader::kept(const model::Record& record) const {
  if (!record.evicted()) return record.value();
  const auto found = std::ranges::find(kept_, &record, [](const auto& each) { return each.first; });
  KEELSON_CHECK(found != kept_.end() && found->second, "the value was loaded before the change");
  return found->second->value();
}

}  // namespace keelson::engine
