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

bool ValueLoader::reserve(int64_t bytes) {
  bytes_ += bytes;
  if (ticket_ != nullptr) ticket_->wanted = bytes_ * copies_;  // also after an error
  if (mode_ == Evicted::kOmit || error_ != model::Error::kNone) return false;
  base::MemoryBudget* budget = cache_.options().budget.get();
  if (bytes_ <= cache_.options().unreserved_bytes || budget == nullptr) [[likely]]
    return true;
  const int64_t wanted = bytes_ * copies_;
  if (wanted > budget->capacity()) {
    error_ = model::Error::kResponseExceedsMemory;
    return false;
  }
  const int64_t more = wanted - std::exchange(reserved_, wanted);
  const bool covered =
      if_busy_ == IfBusy::kOverdraw || (ticket_ != nullptr && wanted <= ticket_->granted);
  memory_.push_back(covered ? budget->overdraw(more) : budget->try_reserve(more, priority_));
  if (memory_.back() != nullptr) return true;
  error_ = may_wait() ? model::Error::kMemoryBusy : model::Error::kValueEvicted;
  return false;
}

base::Reservation ValueLoader::take_memory() {
  if (memory_.empty()) [[likely]]
    return nullptr;
  return std::make_shared<const std::vector<base::Reservation>>(std::exchange(memory_, {}));
}

bool ValueLoader::admit(std::span<const model::Record* const> records, bool is_page) {
  if (mode_ == Evicted::kOmit) return false;
  const bool is_lookup = !is_page && records.size() <= kMaxHotRecords;
  reader_ = is_lookup ? ValueCache::Reader::kLookup : ValueCache::Reader::kScan;
  int64_t bytes = 0;
  bool evicted = false;
  for (const model::Record* record : records) {
    bytes += static_cast<int64_t>(record->frame_size());
    evicted = evicted || record->evicted();
    if (is_lookup && !record->evicted()) record->mark_used();
  }
  if (evicted && mode_ == Evicted::kFail) error_ = model::Error::kValueEvicted;
  if (!reserve(bytes)) return false;
  if (!evicted || records.size() == 1 || !may_wait()) return true;
  for (const model::Record* record : records) {
    if (record->evicted()) cache_.options().values->prefetch(*record);
  }
  return true;
}

void ValueLoader::preload(std::span<const model::Record* const> records) {
  if (!admit(records)) return;
  if (reader_ == ValueCache::Reader::kLookup) reader_ = ValueCache::Reader::kPreload;
  for (const model::Record* record : records) share(*record);
}

model::RecordRef ValueLoader::load(const model::Record& evicted) {
  if (mode_ == Evicted::kFail) error_ = model::Error::kValueEvicted;
  // A response that is too large must not keep an entry from the values that decide its outcome.
  const bool lacks_memory =
      error_ == model::Error::kResponseExceedsMemory || error_ == model::Error::kMemoryBusy;
  if (error_ != model::Error::kNone && !(lacks_memory && may_wait())) return {};
  if (mode_ == Evicted::kIfCached) {
    model::RecordRef cached = cache_.options().values->load_cached(evicted);
    if (!cached) error_ = model::Error::kValueEvicted;
    return cached;
  }
  absl::StatusOr<model::RecordRef> loaded = load_evicted(cache_.options(), evicted);
  if (!loaded.ok()) {
    error_ = model::Error::kValueUnreadable;
    return {};
  }
  cache_.offer(*loaded, reader_);
  return *std::move(loaded);
}

model::RecordRef ValueLoader::share(const model::Record& record) {
  if (!record.evicted()) return share_record(record);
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
