// Evaluates reads against one consistent state and writes their response bytes. Pure; any thread,
// as long as the state is pinned (or is the writer's own).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "api/model/errors.h"
#include "api/model/requests.h"
#include "backends/state/engine/birth_log.h"
#include "backends/state/engine/cell_table.h"
#include "backends/state/engine/tree_read.h"
#include "backends/state/engine/value_loader.h"

namespace keelson::engine {

// What a read sees: a root, the cells by key, the revision it is the state of, and how to count at
// older ones.
struct Snapshot {
  const Node* root = nullptr;
  const CellTable* cells = nullptr;
  Revision revision = 1;
  Revision compact = -1;  // reads below are refused
  BirthView births;
};

// Which fields of a KeyValue are answered. keys_only leaves out the value alone, as in etcd 3.6:
// clients go by the lease. etcd 3.7.4 answers from its index, which knows none.
enum class Columns : uint8_t { kAll, kWithoutValue };
Columns columns_of(const model::RangeRequest& request);
// Whether values are returned or sorted by.
bool needs_values(const model::RangeRequest& request);

struct RangeResult {
  absl::InlinedVector<const model::Record*, 4> records;
  std::vector<model::RecordRef> loaded;  // those of `records` that were read from disk to be sorted
  Columns columns = Columns::kAll;
  bool more = false;
  int64_t count = 0;
};

// The asked revision (<= 0: the current one) against the state's bounds.
model::Error resolve_revision(const Snapshot& state, Revision asked, Revision& revision);

// The version of one key that lives at `revision`, or null.
const model::Record* find_live(const Snapshot& state, std::string_view key, Revision revision);

// Live keys in the range at `revision`. REQUIRES: compact <= revision <= state.revision.
int64_t count_at(const Snapshot& state, model::KeyRange range, Revision revision);

// At most `limit` live records of the range at `revision`, ascending by key.
void collect(const Snapshot& state, model::KeyRange range, Revision revision, size_t limit,
             absl::InlinedVector<const model::Record*, 4>& out);

// The first half of evaluate(): the count, and the records before they are sorted and limited.
void select_records(const Snapshot& state, const model::RangeRequest& request, Revision revision,
                    RangeResult& out);

// etcd's Range: all options (facts: order of work in etcdserver/txn of 3.7.4). The result has no
// records if `values` does not admit them.
model::Error evaluate(const Snapshot& state, const model::RangeRequest& request,
                      ValueLoader& values, RangeResult& out);

// One record as field kvs (2) of a RangeResponse.
size_t encoded_size(const model::Record& record, Columns columns);
void append(const model::Record& record, Columns columns, ValueLoader& values, std::string& out);
// kvs, more and count of a RangeResponse.
size_t encoded_size(const RangeResult& result);
void append(const RangeResult& result, ValueLoader& values, std::string& out);

// Takes the records out of the result, with their values, if references to them cost less than a
// copy. Otherwise, or if the loader fails, it returns none.
std::vector<model::RecordRef> take_large_records(RangeResult& result, ValueLoader& values);

}  // namespace keelson::engine
