#include "backends/native/database/without_compacted_values.h"

#include <map>
#include <string>

#include "api/base/check.h"
#include "api/model/key_row.h"
#include "api/model/key_value.h"

namespace keelson::native {

namespace {
std::pair<model::RowId, model::KeyValue> parse_row(std::string_view key, std::string_view row) {
  const std::optional<model::RowId> id = model::parse_row_id(key);
  model::KeyValue kv;
  KEELSON_CHECK(id && model::decode(row, kv), "the engine's rows parse");
  return {*id, kv};
}
}  // namespace

void WithoutCompactedValues::rows(backends::Bucket bucket,
                                  const backends::RowVisitor& visit) const {
  bucket == backends::Bucket::kKey ? key_rows_after(-1, visit) : source_.rows(bucket, visit);
}

void WithoutCompactedValues::key_rows_after(Revision after,
                                            const backends::RowVisitor& visit) const {
  std::map<std::string, model::RowId, std::less<>> kept;  // by the compaction, for each key
  source_.key_rows_after(after, [&](std::string_view key, std::string_view row) {
    const auto [id, kv] = parse_row(key, row);
    if (id.main <= compacted()) kept[std::string(kv.key)] = id;
    return id.main <= compacted();
  });
  std::string buffer;
  source_.key_rows_after(after, [&](std::string_view key, std::string_view row) {
    auto [id, kv] = parse_row(key, row);
    const auto found = kept.find(kv.key);
    if (kv.value.empty() || found == kept.end() || id >= found->second) return visit(key, row);
    kv.value = {};
    buffer.clear();
    model::encode(kv, buffer);
    return visit(key, buffer);
  });
}

}  // namespace keelson::native
