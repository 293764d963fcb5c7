#include "backends/native/database/checkpoint_file.h"

#include <cerrno>
#include <utility>

#include "absl/functional/function_ref.h"
#include "api/base/bytes.h"
#include "api/base/etcd_version.h"
#include "api/base/status.h"
#include "backends/contract/formats/auth_rows.h"
#include "backends/contract/formats/member_json.h"
#include "backends/storage/bbolt/writer.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"

namespace keelson::native {

using backends::Bucket;

namespace {

constexpr size_t kRowsPerLook = 4096;

// All ten buckets. `wanted` is asked now and then; false ends it with ECANCELED.
absl::Status add_rows(const backends::CheckpointSource& source, bbolt::BulkWriter& writer,
                      absl::FunctionRef<bool()> wanted, bool sizes_only = false) {
  size_t rows = 0;
  for (int i = 0; i < backends::kBucketCount; ++i) {
    auto bucket = static_cast<Bucket>(i);
    KEELSON_RETURN_IF_ERROR(writer.begin_bucket(backends::bucket_name(bucket)));
    absl::Status failure;
    const backends::RowVisitor add = [&](std::string_view key, std::string_view value) {
      failure = writer.add(key, value);
      if (++rows % kRowsPerLook == 0 && !wanted())
        failure = base::io_error(ECANCELED, "a checkpoint");
      return failure.ok();
    };
    if (sizes_only && bucket == Bucket::kKey) {
      source.key_row_sizes(add);
    } else {
      source.rows(bucket, add);
    }
    if (failure.ok()) failure = read_error(source);
    if (!failure.ok()) return failure;
    KEELSON_RETURN_IF_ERROR(writer.end_bucket());
  }
  return absl::OkStatus();
}

}  // namespace

uint64_t txid_of(const backends::CheckpointSource& source) {
  return source.index().value() + 3;
}

absl::Status read_error(const backends::CheckpointSource& source) {
  const absl::Status status = source.failure();
  return status.ok() ? absl::OkStatus() : base::io_error(EIO, base::error_text(status));
}

absl::Status write_checkpoint(const backends::CheckpointSource& source, base::File& file,
                              uint64_t& size) {
  bbolt::BulkWriter writer(
      [&file](uint64_t offset, std::string_view pages) { return file.write_at(offset, pages); });
  bbolt::Layout layout;
  absl::Status error = add_rows(source, writer, [] { return true; });
  if (error.ok()) error = writer.finish(layout);
  if (error.ok()) error = file.write_at(0, bbolt::head_pages(txid_of(source), layout));
  size = layout.size();
  return error;
}

absl::Status give_checkpoint(const backends::CheckpointSource& source,
                             backends::CheckpointTaker& taker) {
  bbolt::Layout planned, found;
  {
    bbolt::BulkWriter measure;
    if (!add_rows(
             source, measure, [&] { return taker.wanted(); }, /*sizes_only=*/true)
             .ok())
      return source.failure();
    KEELSON_RETURN_IF_ERROR(measure.finish(planned));
  }
  taker.begin(planned.size());
  const std::string head = bbolt::head_pages(txid_of(source), planned);
  if (!taker.take(head)) return absl::OkStatus();
  // Never more bytes than were announced, whatever the rows do.
  uint64_t given = head.size();
  bbolt::BulkWriter writer([&](uint64_t, std::string_view pages) {
    given += pages.size();
    if (given > planned.size()) return base::io_error(EIO, "more rows than were measured");
    return taker.take(pages) ? absl::OkStatus() : base::io_error(ECANCELED, "a checkpoint");
  });
  absl::Status error = add_rows(source, writer, [] { return true; });
  if (error.ok()) error = writer.finish(found);
  if (base::errno_of(error) == ECANCELED) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(source.failure());
  found.sum = planned.sum;
  if (error.ok() && found == planned) return absl::OkStatus();
  return absl::InternalError(
      "the state changed while the snapshot was being written: " + std::to_string(found.size()) +
      " bytes instead of " + std::to_string(planned.size()));
}

absl::StatusOr<std::unique_ptr<CheckpointFile>> CheckpointFile::open(
    std::shared_ptr<base::File> file, bbolt::Reader::State state) {
  std::unique_ptr<CheckpointFile> checkpoint(new CheckpointFile());
  checkpoint->file_ = std::move(file);
  KEELSON_ASSIGN_OR_RETURN(checkpoint->reader_, bbolt::Reader::open(*checkpoint->file_, state));
  KEELSON_RETURN_IF_ERROR(checkpoint->read_meta());
  return checkpoint;
}

absl::Status CheckpointFile::keep_sum(uint32_t sum, uint64_t size) {
  const bool like_ours =
      reader_->page_size() == bbolt::kPageSize && reader_->pages() * bbolt::kPageSize == size;
  if (!like_ours) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(bbolt::write_sum(*file_, sum));
  return file_->sync_data();
}

absl::Status CheckpointFile::check_buckets() const {
  if (index_ == Index()) return absl::OkStatus();
  for (int i = 0; i < backends::kBucketCount; ++i) {
    const std::string name(backends::bucket_name(static_cast<Bucket>(i)));
    if (!reader_->has(name)) return absl::DataLossError("the database file has no bucket " + name);
  }
  return absl::OkStatus();
}

absl::Status CheckpointFile::read_meta() {
  bool found = false, has_unchecked_writes = false;
  std::string version;
  rows(Bucket::kMeta, [&](std::string_view key, std::string_view value) {
    if (key == "consistent_index" && value.size() == 8) {
      index_ = Index(base::load_be64(value.data()));
      found = true;
    }
    if (key == "term" && value.size() == 8) term_ = Term(base::load_be64(value.data()));
    if (key == backends::kUncheckedWritesKey) has_unchecked_writes = true;
    if (key == "storageVersion") version = std::string(value);
    return true;
  });
  const bool lacks_index = !found && !empty();
  KEELSON_RETURN_IF_ERROR(failure_);
  if (lacks_index) return absl::DataLossError("the database file has no consistent index");
  has_storage_version_ = !version.empty() && version != "3.5.0";
  add_unchecked_writes_ = !has_unchecked_writes && written_without_enforcing_auth();
  sealed_ = version == crypt::kEncryptedStorageVersion;
  if (!version.empty() && !sealed_ && version != base::kStorageVersion && version != "3.6.0" &&
      version != "3.5.0") {
    return absl::FailedPreconditionError("the database file has storage version " + version +
                                         ", but this server supports 3.5 to 3.7");
  }
  return absl::OkStatus();
}

bool CheckpointFile::written_without_enforcing_auth() {
  if (reader_->txid() != index_.value() + 1 && reader_->txid() != index_.value()) return false;
  // etcd can happen to have the same transaction number.
  return backends::auth_enabled(*this) && reader_->bulk_written();
}

// Of all that an entry of the log can have brought.
bool CheckpointFile::empty() {
  bool any = false;
  for (Bucket bucket : {Bucket::kKey, Bucket::kLease, Bucket::kMembers}) {
    rows(bucket, [&](std::string_view, std::string_view) {
      any = true;
      return false;
    });
  }
  return !any;
}

void CheckpointFile::correct_member(const model::Member& member) {
  corrected_members_[base::hex_id(member.id.value())] = backends::member_to_json(member);
}

void CheckpointFile::rows(Bucket bucket, const backends::RowVisitor& visit) {
  bool wanted = true;
  const backends::RowVisitor amended = [&](std::string_view key, std::string_view value) {
    const auto row = corrected_members_.find(key);
    wanted = visit(key, row == corrected_members_.end() ? value : std::string_view(row->second));
    return wanted;
  };
  const bool add_row = bucket == Bucket::kMeta && add_unchecked_writes_;
  failure_.Update(reader_->rows(backends::bucket_name(bucket),
                                add_row || bucket == Bucket::kMembers ? amended : visit));
  if (add_row && wanted)
    visit(backends::kUncheckedWritesKey, backends::unchecked_writes_value(index_));
}

}  // namespace keelson::native
