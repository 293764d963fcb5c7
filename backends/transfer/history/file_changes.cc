#include "backends/transfer/history/file_changes.h"

#include <algorithm>

#include "api/base/status.h"
#include "api/model/key_row.h"
#include "api/model/key_value.h"

namespace keelson::history {
namespace {

absl::Status decrypt_value(FileChanges& file, std::string_view row_key, std::string_view row,
                           Change& change) {
  change.encrypted_at_rest = file.decrypter.is_confidential(change.key, row);
  const absl::StatusOr<std::string_view> plain = file.decrypter.decrypt(change.key, row_key, row);
  const bool lacks_key = absl::IsFailedPrecondition(plain.status());
  if (lacks_key) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(plain.status());
  model::KeyValue kv;
  if (!model::decode(*plain, kv)) return absl::DataLossError("a row cannot be parsed");
  change.value = kv.value;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<bool> visit_changes(FileChanges file, const Span& span, const KeyFilter& filter,
                                   ChangeVisitor visit) {
  absl::Status status;
  bool wants_more = true;
  file.rows.rows(backends::Bucket::kKey, [&](std::string_view row_key, std::string_view row) {
    const std::optional<model::RowId> id = model::parse_row_id(row_key);
    model::KeyValue kv;
    if (!id || !model::decode(row, kv)) {
      status = absl::DataLossError("a row cannot be parsed");
      return false;
    }
    if (id->main > span.last) return false;
    const bool marks_a_bump = kv.key.empty();
    if (id->main <= span.first || marks_a_bump || !filter(kv.key)) return true;
    Change change{.revision = id->main, .key = kv.key};
    const auto later =
        std::ranges::upper_bound(file.stamps, id->main, {}, &backup::Stamp::revision);
    if (later != file.stamps.begin()) change.time = std::prev(later)->time;
    if (!backup::is_tombstone_row(row_key)) {
      change.version = std::max<int64_t>(kv.version, 1);
      status = decrypt_value(file, row_key, row, change);
    }
    wants_more = status.ok() && visit(change);
    return wants_more;
  });
  KEELSON_RETURN_IF_ERROR(file.rows.failure());
  KEELSON_RETURN_IF_ERROR(status);
  return wants_more;
}

}  // namespace keelson::history
