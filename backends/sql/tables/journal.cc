#include "backends/sql/tables/journal.h"

#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/base/wire.h"
#include "backends/sql/tables/kv_table.h"

namespace keelson::sql {

namespace wire = base::wire;

namespace {

constexpr std::string_view kBucket = "journal";
constexpr int64_t kRecordBytes = int64_t{1} << 20;

// A removal is a main and a sub revision. A change is a bucket, a key and perhaps a value.
enum Field : uint32_t { kBytes = 1, kMain, kSub, kChangedBucket, kKey, kValue };

// REQUIRES: no two changes are of the same row.
absl::Status apply_changes(Session& session, const std::vector<RowChange>& changes) {
  std::vector<const RowChange*> added;
  for (const RowChange& change : changes) {
    if (change.is_new) {
      added.push_back(&change);
      continue;
    }
    KEELSON_RETURN_IF_ERROR(change.value
                                ? put_row(session, change.bucket, change.key, *change.value)
                                : delete_row(session, change.bucket, change.key));
  }
  if (added.empty()) return absl::OkStatus();
  constexpr std::string_view kColumns[] = {"bucket", "key", "value"};
  auto next = added.begin();
  return session.insert_rows("etcd_rows", kColumns, [&](std::span<Param> columns) {
    if (next == added.end()) return false;
    const RowChange& row = **next++;
    columns[0] = Text{row.bucket};
    columns[1] = Bytes{row.key};
    columns[2] = Bytes{*row.value};
    return true;
  });
}

}  // namespace

Journal::Record& Journal::record_for(int64_t bytes) {
  if (records_.empty() || records_.back().bytes + bytes > kRecordBytes) records_.emplace_back();
  records_.back().bytes += bytes;
  return records_.back();
}

void Journal::remove_key_row(const RowRevision& row, int64_t bytes) {
  record_for(bytes).removed.push_back(row);
}

void Journal::change_bucket(backends::Bucket bucket, const StoredBucket& before,
                            const StoredBucket& after) {
  change_rows(std::string(backends::bucket_name(bucket)), before.rows, after.rows);
  change_rows(chunk_bucket(bucket), before.chunks, after.chunks);
}

void Journal::change_rows(const std::string& bucket, const RowMap& before, const RowMap& after) {
  const auto record = [this](const RowMap::value_type& row) -> Record& {
    return record_for(kRowOverhead + static_cast<int64_t>(row.first.size() + row.second.size()));
  };
  for (const auto& row : before) {
    if (!after.contains(row.first)) record(row).changes.push_back({bucket, row.first, {}});
  }
  for (const auto& row : after) {
    const auto old = before.find(row.first);
    if (old == before.end() || old->second != row.second)
      record(row).changes.push_back({bucket, row.first, row.second, old == before.end()});
  }
}

int64_t Journal::bytes() const {
  int64_t sum = 0;
  for (const Record& record : records_) sum += record.bytes;
  return sum;
}

absl::Status Journal::apply(Session& session, TransactionChain& chain) const {
  for (const Record& record : records_) {
    KEELSON_RETURN_IF_ERROR(chain.reserve(record.bytes));
    KEELSON_RETURN_IF_ERROR(delete_key_rows(session, record.removed));
    KEELSON_RETURN_IF_ERROR(apply_changes(session, record.changes));
    if (!record.key.empty()) KEELSON_RETURN_IF_ERROR(delete_row(session, kBucket, record.key));
  }
  return absl::OkStatus();
}

absl::Status Journal::store(Session& session, TransactionChain& chain) {
  uint64_t number = 0;
  for (Record& record : records_) {
    record.key = base::be64(number++);
    const std::string value = encode(record);
    KEELSON_RETURN_IF_ERROR(chain.reserve(kRowOverhead + static_cast<int64_t>(value.size())));
    KEELSON_RETURN_IF_ERROR(put_row(session, kBucket, record.key, value));
  }
  return absl::OkStatus();
}

absl::StatusOr<Journal> Journal::read(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(const RowMap rows, read_rows(session, kBucket));
  Journal journal;
  for (const auto& [key, value] : rows) {
    Record& record = journal.records_.emplace_back();
    record.key = key;
    if (!decode(value, record))
      return absl::DataLossError("the journal in table etcd_rows is malformed");
  }
  return journal;
}

absl::Status Journal::discard(Session& session, TransactionChain& chain) const {
  for (const Record& record : records_) {
    KEELSON_RETURN_IF_ERROR(chain.reserve(record.bytes));
    KEELSON_RETURN_IF_ERROR(delete_row(session, kBucket, record.key));
  }
  return absl::OkStatus();
}

std::vector<RowRevision> Journal::removed_key_rows() const {
  std::vector<RowRevision> rows;
  for (const Record& record : records_)
    rows.insert(rows.end(), record.removed.begin(), record.removed.end());
  return rows;
}

void Journal::overlay(backends::Bucket bucket, StoredBucket& stored) const {
  const std::string chunks = chunk_bucket(bucket);
  for (const Record& record : records_) {
    for (const RowChange& change : record.changes) {
      if (change.bucket != chunks && change.bucket != backends::bucket_name(bucket)) continue;
      RowMap& rows = change.bucket == chunks ? stored.chunks : stored.rows;
      if (change.value) {
        rows[change.key] = *change.value;
      } else {
        rows.erase(change.key);
      }
    }
  }
}

std::string Journal::encode(const Record& record) {
  std::string out;
  wire::append_int(out, kBytes, record.bytes);
  for (const RowRevision& row : record.removed) {
    wire::append_uint_present(out, kMain, static_cast<uint64_t>(row.main));
    wire::append_int(out, kSub, row.sub);
  }
  for (const RowChange& change : record.changes) {
    wire::append_message(out, kChangedBucket, change.bucket);
    wire::append_message(out, kKey, change.key);
    if (change.value) wire::append_message(out, kValue, *change.value);
  }
  return out;
}

bool Journal::decode(std::string_view bytes, Record& record) {
  wire::Reader reader(bytes);
  while (reader.next()) {
    const uint32_t field = reader.field();
    if (field == kBytes) {
      record.bytes = reader.integer();
    } else if (field == kMain) {
      record.removed.push_back({reader.integer(), 0});
    } else if (field == kSub && !record.removed.empty()) {
      record.removed.back().sub = reader.integer();
    } else if (field == kChangedBucket) {
      record.changes.push_back({std::string(reader.bytes()), "", {}});
    } else if (field == kKey && !record.changes.empty()) {
      record.changes.back().key = reader.bytes();
    } else if (field == kValue && !record.changes.empty()) {
      record.changes.back().value = reader.bytes();
    } else {
      return false;
    }
  }
  return reader.ok();
}

}  // namespace keelson::sql
