#include "backends/native/database/checkpoint_append.h"

#include <utility>

#include "api/base/check.h"
#include "backends/native/database/without_compacted_values.h"

namespace keelson::native {

CheckpointAppend::CheckpointAppend(DatabaseFile& file, const backends::CheckpointSource& source,
                                   std::shared_ptr<const crypt::Keys> keys, PacedFile& out,
                                   uint32_t log_crc)
    : file_(file),
      source_(source),
      keys_(std::move(keys)),
      out_(out),
      log_crc_(log_crc),
      saved_before_(file.contents()->revision),
      transaction_(file, source, keys_, out) {}

StepResult CheckpointAppend::step(std::optional<uint64_t> piece_bytes) {
  // A step writes whole revisions. The file splits one that is much larger than a piece.
  out_.set_piece_bytes(piece_bytes ? std::optional(2 * *piece_bytes) : std::nullopt);
  StepResult result = transaction_.step(piece_bytes.value_or(UINT64_MAX), log_crc_);
  if (result.outcome == Outcome::kMore) {
    KEELSON_CHECK(piece_bytes.has_value(), "an unpaced checkpoint takes one step");
    result = transaction_.sync_written();
  }
  if (result.outcome == Outcome::kMore) return {Outcome::kPauses};
  if (result.outcome != Outcome::kNoRoom) return result;
  const bool is_rolled_back = file_.contents() != nullptr;
  const bool has_compacted_values = source_.compacted() > saved_before_;
  return is_rolled_back && has_compacted_values ? append_without_compacted_values() : result;
}

// Without room for all unsaved rows, deleting and compacting them must help.
StepResult CheckpointAppend::append_without_compacted_values() {
  out_.set_piece_bytes(std::nullopt);
  const WithoutCompactedValues smaller(source_);
  StepResult result = CheckpointTransaction(file_, smaller, keys_, out_).step(UINT64_MAX, log_crc_);
  if (result.done() && !file_.contents()->loadable_through)
    file_.set_loadable_through(saved_before_);
  return result;
}

}  // namespace keelson::native
