#include "api/model/key_row.h"

#include <string>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/model/key_value.h"

namespace keelson::model {
namespace {

constexpr size_t kRowIdBytes = 17;

absl::Status corrupt_key_row(std::string_view cause) {
  return absl::DataLossError("corrupt row in bucket key: " + std::string(cause));
}

bool has_revision(std::string_view row_key) {
  const bool sized =
      row_key.size() == kRowIdBytes || (row_key.size() == kRowIdBytes + 1 && row_key.back() == 't');
  return sized && row_key[8] == '_' && static_cast<Revision>(base::load_be64(row_key.data())) >= 0;
}

bool encodes_as(const Record& record, std::string_view row) {
  if (record.tombstone()) return record.row() == row;
  return record.row_size() == row.size() && row.starts_with(record.before_value()) &&
         row.ends_with(record.lease_field());
}

}  // namespace

std::optional<RowId> parse_row_id(std::string_view row_key) {
  if (!has_revision(row_key)) return std::nullopt;
  const uint64_t sub = base::load_be64(row_key.data() + 9);
  if (sub >= UINT32_MAX) return std::nullopt;
  return RowId{static_cast<Revision>(base::load_be64(row_key.data())), static_cast<uint32_t>(sub)};
}

absl::StatusOr<RecordRef> parse_key_row(std::string_view row_key, std::string_view row,
                                        size_t evict_from) {
  KEELSON_CHECK(evict_from > 0, "an empty value is never evicted");
  const std::optional<RowId> id = parse_row_id(row_key);
  if (!id) {
    return corrupt_key_row(has_revision(row_key) ? "revision has more than 2^32 changes"
                                                 : "cannot parse the revision");
  }
  KeyValue kv;
  if (!decode(row, kv)) return corrupt_key_row("cannot parse the value");
  RecordRef record;
  if (row_key.size() > kRowIdBytes) {
    record = RecordRef::adopt(Record::make_tombstone(kv.key, id->main));
  } else if (row.empty()) {
    record = RecordRef::adopt(Record::make_marker(id->main));
  } else if (kv.version <= 0) {
    return corrupt_key_row("the key has no version");
  } else {
    const RecordFields fields{kv.key, kv.value, kv.create, id->main, kv.version, kv.lease};
    record = RecordRef::adopt(kv.value.size() >= evict_from ? Record::make_evicted(fields)
                                                            : Record::make(fields));
  }
  // HashKV is over these bytes, so a row that we would write differently is refused.
  if (!encodes_as(*record, row))
    return corrupt_key_row("the value is not in etcd's canonical encoding");
  record.get()->set_sub(id->sub);
  return record;
}

}  // namespace keelson::model
