#include "backends/state/engine/range_eval.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <vector>

#include "api/base/wire.h"

namespace keelson::engine {

namespace wire = base::wire;
using model::Error;
using model::Record;
using model::SortOrder;
using model::SortTarget;

namespace {
constexpr size_t kNoLimit = std::numeric_limits<size_t>::max();
constexpr size_t kGroup = 16;  // slots whose cache misses are waited for together

bool has_filters(const model::RangeRequest& r) {
  return r.min_mod_revision != 0 || r.max_mod_revision != 0 || r.min_create_revision != 0 ||
         r.max_create_revision != 0;
}

bool has_order(const model::RangeRequest& r) {
  return r.sort_order != SortOrder::kNone &&
         !(r.sort_target == SortTarget::kKey && r.sort_order == SortOrder::kAscend);
}

size_t limit_of(const model::RangeRequest& r) {
  return r.limit > 0 ? static_cast<size_t>(r.limit) : kNoLimit;
}

bool filtered_out(const model::RangeRequest& r, const Record& record) {
  return (r.max_mod_revision != 0 && record.mod() > r.max_mod_revision) ||
         (r.min_mod_revision != 0 && record.mod() < r.min_mod_revision) ||
         (r.max_create_revision != 0 && record.create() > r.max_create_revision) ||
         (r.min_create_revision != 0 && record.create() < r.min_create_revision);
}

template <class Key, class Records>
void sort_by(Records& records, bool descending, Key key) {
  if (descending) {
    std::stable_sort(records.begin(), records.end(),
                     [&](const Record* a, const Record* b) { return key(*b) < key(*a); });
  } else {
    std::stable_sort(records.begin(), records.end(),
                     [&](const Record* a, const Record* b) { return key(*a) < key(*b); });
  }
}

// Replaces the evicted records with loaded ones, or leaves none.
void load_for_sorting(ValueLoader& values, RangeResult& out) {
  std::vector<const Record*> evicted;
  std::ranges::copy_if(out.records, std::back_inserter(evicted), &Record::evicted);
  if (!values.admit(evicted)) return out.records.clear();
  for (const Record*& record : out.records) {
    if (record->evicted()) record = out.loaded.emplace_back(values.share(*record)).get();
    if (record == nullptr) return out.records.clear();
  }
}

// The records come ascending by key. Order among equal sort keys has no meaning.
void sort_records(const model::RangeRequest& r, RangeResult& out) {
  bool descending = r.sort_order == SortOrder::kDescend;
  switch (r.sort_target) {
    case SortTarget::kKey:
      if (descending) std::reverse(out.records.begin(), out.records.end());
      return;
    case SortTarget::kVersion:
      return sort_by(out.records, descending, [](const Record& x) { return x.version(); });
    case SortTarget::kCreate:
      return sort_by(out.records, descending, [](const Record& x) { return x.create(); });
    case SortTarget::kMod:
      return sort_by(out.records, descending, [](const Record& x) { return x.mod(); });
    case SortTarget::kValue:
      return sort_by(out.records, descending, [](const Record& x) { return x.value(); });
  }
}
}  // namespace

Columns columns_of(const model::RangeRequest& request) {
  return request.keys_only ? Columns::kWithoutValue : Columns::kAll;
}

bool needs_values(const model::RangeRequest& request) {
  return !request.count_only && (!request.keys_only || request.sort_target == SortTarget::kValue);
}

Error resolve_revision(const Snapshot& state, Revision asked, Revision& revision) {
  revision = asked <= 0 ? state.revision : asked;
  if (revision > state.revision) return Error::kFutureRev;
  return revision < state.compact ? Error::kCompacted : Error::kNone;
}

const Record* find_live(const Snapshot& state, std::string_view key, Revision revision) {
  const Cell* cell = state.cells->find(key);
  return cell == nullptr ? nullptr : live_at(*cell, revision);
}

int64_t count_at(const Snapshot& state, model::KeyRange range, Revision revision) {
  int64_t now = count_live(*state.root, range);
  return revision == state.revision ? now : now - state.births.net_after(revision, range);
}

void collect(const Snapshot& state, model::KeyRange range, Revision revision, size_t limit,
             absl::InlinedVector<const Record*, 4>& out) {
  if (range.single()) {
    const Record* record = find_live(state, range.key, revision);
    if (record != nullptr && limit > 0) out.push_back(record);
    return;
  }
  // A root's live bits are those of its own revision; for an older one every key is looked at.
  bool current = revision == state.revision;
  scan(*state.root, range, [&](const Leaf& leaf, size_t begin, size_t end) {
    uint64_t wanted = current ? leaf.live : ~uint64_t{0};
    for (size_t i = begin; i < end; ++i) __builtin_prefetch(leaf.cells[i]);
    while (begin < end) {
      const Cell* cells[kGroup];
      size_t n = 0;
      for (; begin < end && n < kGroup; ++begin) {
        if ((wanted >> begin & 1) == 0) continue;
        cells[n] = leaf.cells[begin];
        __builtin_prefetch(cells[n++]->newest());
      }
      for (size_t i = 0; i < n; ++i) {
        const Record* record = live_at(*cells[i], revision);
        if (record == nullptr) continue;
        if (out.size() == limit) return false;
        out.push_back(record);
      }
    }
    return true;
  });
}

void select_records(const Snapshot& state, const model::RangeRequest& request, Revision revision,
                    RangeResult& out) {
  model::KeyRange range = request.range();
  out.columns = columns_of(request);
  if (!range.single() || request.count_only) out.count = count_at(state, range, revision);
  if (request.count_only) return;
  bool filters = has_filters(request);
  size_t limit = limit_of(request);
  // With sort order NONE the fetch stops at limit + 1 in key order even when another target makes
  // etcd sort afterwards; with a sort or a filter the whole range is fetched first.
  size_t fetch = has_order(request) || filters || limit == kNoLimit ? kNoLimit : limit + 1;
  if (!range.single()) {
    out.records.reserve(std::min(fetch, static_cast<size_t>(out.count)));
  }
  collect(state, range, revision, fetch, out.records);
  if (range.single()) out.count = static_cast<int64_t>(out.records.size());
  if (filters) {
    auto end = std::remove_if(out.records.begin(), out.records.end(),
                              [&](const Record* r) { return filtered_out(request, *r); });
    out.records.erase(end, out.records.end());
  }
}

Error evaluate(const Snapshot& state, const model::RangeRequest& request, ValueLoader& values,
               RangeResult& out) {
  Revision revision = 0;
  Error error = resolve_revision(state, request.revision, revision);
  if (error != Error::kNone) return error;
  select_records(state, request, revision, out);
  if (request.count_only) return Error::kNone;
  if (request.sort_target == SortTarget::kValue) load_for_sorting(values, out);
  if (has_order(request) || request.sort_target != SortTarget::kKey) sort_records(request, out);
  if (out.records.size() > limit_of(request)) {
    out.records.resize(limit_of(request));
    out.more = true;
  }
  const bool admitted = out.columns == Columns::kAll
                            ? values.admit(out.records, out.more)
                            : values.reserve(static_cast<int64_t>(encoded_size(out)));
  if (!admitted) out.records.clear();
  return Error::kNone;
}

size_t encoded_size(const Record& record, Columns columns) {
  if (columns == Columns::kAll) return record.frame_size();
  return wire::bytes_field_size(2, record.head().size() + record.lease_field().size());
}

void append(const Record& record, Columns columns, ValueLoader& values, std::string& out) {
  constexpr char kKvsTag = 0x12;
  if (columns == Columns::kAll) return values.append(record, kKvsTag, out);
  const std::string_view lease = record.lease_field();
  wire::append_tag(out, 2, wire::kBytes);
  wire::append_varint(out, record.head().size() + lease.size());
  out.append(record.head());
  out.append(lease);
}

size_t encoded_size(const RangeResult& result) {
  size_t size = result.more ? 2 : 0;
  size += wire::uint_field_size(4, static_cast<uint64_t>(result.count));
  for (const Record* record : result.records) size += encoded_size(*record, result.columns);
  return size;
}

void append(const RangeResult& result, ValueLoader& values, std::string& out) {
  for (const Record* record : result.records) append(*record, result.columns, values, out);
  wire::append_bool(out, 3, result.more);
  wire::append_int(out, 4, result.count);
}

std::vector<model::RecordRef> take_large_records(RangeResult& result, ValueLoader& values) {
  constexpr size_t kMinTotalBytes = 64 << 10, kMinMeanBytes = 512;
  std::vector<model::RecordRef> out;
  if (result.columns != Columns::kAll ||
      encoded_size(result) < std::max(kMinTotalBytes, result.records.size() * kMinMeanBytes))
    return out;
  out.reserve(result.records.size());
  for (const Record* record : result.records) out.push_back(values.share(*record));
  result.records.clear();
  if (values.error() != Error::kNone) out.clear();
  return out;
}

}  // namespace keelson::engine
