#include "backends/storage/values/spill_store.h"

#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "api/base/waiter.h"

namespace keelson::values {
namespace {

model::RowId engine_row_id(std::string_view row_key) {
  const std::optional<model::RowId> id = model::parse_row_id(row_key);
  KEELSON_CHECK(id.has_value(), "the engine's rows have a revision");
  return *id;
}

// A replacement may use half of the reserve, or a disk that is full of dead rows would stay so.
uint64_t replacement_reserve(const SpillOptions& options) {
  return options.reserved_bytes / 2;
}

}  // namespace

SpillStore::SpillStore(SpillOptions options, SpillParts parts, std::function<void()> wake)
    : options_(std::move(options)),
      parts_(parts),
      requested_(std::make_shared<std::atomic<bool>>(false)),
      values_(std::make_shared<FileValues>(
          FileValuesParts{parts.clock, read_histogram(parts.metrics), options_.min_value_bytes,
                          [requested = requested_, wake = std::move(wake)] {
                            if (!requested->exchange(true) && wake) wake();
                          },
                          [](base::Duration time) { base::Waiter().sleep(time); }})) {}

absl::Status SpillStore::open() {
  if (file_ != nullptr) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(file_, SpillFile::create(options_, parts_.files));
  KEELSON_LOG(parts_.logger, kInfo, "evicting values to a temporary file",
              {"directory", options_.directory});
  if (options_.directory_in_memory) {
    KEELSON_LOG(parts_.logger, kWarn,
                "the value cache directory is on tmpfs, so evicted values still use memory; set " +
                    options_.setting + " to a directory on a disk",
                {"directory", options_.directory});
  }
  return absl::OkStatus();
}

absl::Status SpillStore::flush(Revision revision, uint64_t reserved_bytes) {
  KEELSON_RETURN_IF_ERROR(file_->flush(reserved_bytes));
  values_->set_stored(file_->rows(), revision);
  return absl::OkStatus();
}

absl::Status SpillStore::note_outcome(absl::Status status) {
  if (!status.ok() && !values_->failing()) {
    KEELSON_LOG(parts_.logger, kError,
                "cannot write the value cache file, so values stay in memory and count against the "
                "memory limit; free disk space, or set " +
                    options_.setting + " to a writable directory",
                {"directory", options_.directory}, {"error", base::error_text(status)});
  } else if (status.ok() && values_->failing()) {
    KEELSON_LOG(parts_.logger, kInfo, "the value cache file can be written again",
                {"directory", options_.directory});
  }
  values_->set_failing(!status.ok());
  return status;
}

absl::Status SpillStore::append(const backends::CheckpointSource& source, Proceed proceed) {
  *requested_ = false;
  absl::Status status = open();
  if (!status.ok()) return note_outcome(status);
  bool whole = true;
  source.key_rows_after(values_->stored_through(), [&](std::string_view key, std::string_view row) {
    const model::RowId id = engine_row_id(key);
    file_->add(id, row);
    if (!file_->buffer_full()) return true;
    status = flush(id.main - 1, options_.reserved_bytes);  // the revision may have more rows
    return whole = status.ok() && proceed();
  });
  status.Update(source.failure());
  if (status.ok() && whole) status = flush(source.revision(), options_.reserved_bytes);
  return note_outcome(status);
}

absl::Status SpillStore::append(std::span<const model::RecordRef> records, Revision revision,
                                uint64_t reserved_bytes) {
  absl::Status status = open();
  for (size_t i = 0; status.ok() && i < records.size(); ++i) {
    file_->add(model::RowId::of(*records[i]), records[i]->row());
    if (file_->buffer_full()) status = flush(records[i]->mod() - 1, reserved_bytes);
  }
  return note_outcome(status.ok() ? flush(revision, reserved_bytes) : status);
}

// Rows count too, because each takes memory in the file's table however small it is.
bool SpillStore::mostly_dead(const backends::RowTotals& live) const {
  if (file_ == nullptr || file_->bytes() < options_.min_replaced_bytes) return false;
  return file_->bytes() > 2 * static_cast<uint64_t>(live.bytes) ||
         file_->rows()->rows() > 2 * static_cast<uint64_t>(live.rows);
}

absl::StatusOr<SpillStore::Replacement> SpillStore::begin_replacement(
    const backends::RowTotals& live) {
  const uint64_t needed =
      std::min(file_bytes(), static_cast<uint64_t>(live.bytes)) + replacement_reserve(options_);
  const absl::StatusOr<uint64_t> free = parts_.files.free_bytes(options_.directory);
  if (free.ok() && *free < needed) {
    return absl::ResourceExhaustedError("a new file needs " + std::to_string(needed >> 20) +
                                        " MiB, but the disk has only " +
                                        std::to_string(*free >> 20) + " MiB free");
  }
  KEELSON_ASSIGN_OR_RETURN(auto file, SpillFile::create(options_, parts_.files));
  return Replacement{std::move(file)};
}

absl::Status SpillStore::copy(const backends::CheckpointSource& source, Replacement& to,
                              Proceed proceed) {
  const Revision last = std::min(values_->stored_through(), source.revision());
  absl::Status status;
  source.key_rows_after(to.revision, [&](std::string_view key, std::string_view row) {
    const model::RowId id = engine_row_id(key);
    if (id.main > last) return false;
    to.file->add(id, row);
    if (!to.file->buffer_full()) return true;
    status = to.file->flush(replacement_reserve(options_));
    if (status.ok() && !proceed()) status = absl::AbortedError("the copy was interrupted");
    return status.ok();
  });
  KEELSON_RETURN_IF_ERROR(status);
  KEELSON_RETURN_IF_ERROR(source.failure());
  KEELSON_RETURN_IF_ERROR(to.file->flush(replacement_reserve(options_)));
  to.revision = last;
  return absl::OkStatus();
}

std::shared_ptr<RowFile> SpillStore::replace(Replacement with) {
  KEELSON_CHECK(file_ != nullptr && with.revision == values_->stored_through(),
                "a new file has all rows that may be evicted");
  file_.swap(with.file);
  values_->set_stored(file_->rows(), with.revision);
  return with.file->rows();
}

}  // namespace keelson::values
