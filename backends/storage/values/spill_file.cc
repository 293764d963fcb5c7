#include "backends/storage/values/spill_file.h"

#include <array>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "api/model/key_value.h"
#include "backends/storage/crypt/envelope/ciphers.h"

namespace keelson::values {
namespace {

constexpr size_t kSpillKeyBytes = 32;
constexpr size_t kSpillBufferBytes = size_t{1} << 20;

// The nonce is the revision, which binds a row to it. Each file has its own key, and a revision has
// the same bytes however often it is written, so no nonce is used for two plaintexts.
class RowNonce {
 public:
  explicit RowNonce(model::RowId id) {
    // The second store overwrites the four leading zeros of the first.
    base::store_be64(bytes_.data() + 4, id.sub);
    base::store_be64(bytes_.data(), static_cast<uint64_t>(id.main));
  }
  std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  std::array<char, crypt::kGcmNonceBytes> bytes_{};
};

std::shared_ptr<base::File> closed_in_steps(std::unique_ptr<base::File> file) {
  return {file.release(),
          [](base::File* last) { base::close_in_steps(std::unique_ptr<base::File>(last)); }};
}

}  // namespace

absl::StatusOr<std::unique_ptr<SpillFile>> SpillFile::create(const SpillOptions& options,
                                                             base::FileSystem& files) {
  if (options.create_directory && !files.exists(options.directory))
    KEELSON_RETURN_IF_ERROR(base::make_folders(files, options.directory));
  std::string suffix(8, '\0');
  crypt::random_bytes(suffix.data(), suffix.size());
  const std::string path = options.directory + "/keelson-values-" + base::hex_bytes(suffix);
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file,
                           files.open(path, base::OpenMode::kCreateNew, 0600));
  KEELSON_RETURN_IF_ERROR(files.remove(path));
  return std::unique_ptr<SpillFile>(new SpillFile(options, files, std::move(file)));
}

SpillFile::SpillFile(const SpillOptions& options, base::FileSystem& files,
                     std::unique_ptr<base::File> file)
    : files_(files),
      directory_(options.directory),
      min_value_bytes_(options.min_value_bytes),
      key_(crypt::Secret::random(kSpillKeyBytes)),
      rows_(std::make_shared<RowFile>(closed_in_steps(std::move(file)),
                                      "the value cache file in " + options.directory)) {
  rows_->set_decode([key = key_](const RowPlace& place, std::string_view stored,
                                 std::string& buffer) -> absl::StatusOr<std::string_view> {
    if (crypt::open_gcm(key.view(), RowNonce(place.id()).view(), "", stored, buffer))
      return std::string_view(buffer);
    return absl::DataLossError("checksum mismatch at offset " + std::to_string(place.offset));
  });
}

void SpillFile::add(model::RowId id, std::string_view row) {
  if (row.size() < min_value_bytes_) return;
  if ((buffered_.empty() ? last_written_ : buffered_.back().id()) >= id) return;
  model::KeyValue kv;
  KEELSON_CHECK(model::decode(row, kv), "the engine's rows parse");
  if (kv.value.size() < min_value_bytes_) return;
  const size_t start = buffer_.size();
  crypt::seal_gcm(key_.view(), RowNonce(id).view(), "", row, buffer_);
  buffered_.push_back(
      {id.main, id.sub, static_cast<uint32_t>(buffer_.size() - start), bytes_ + start});
}

bool SpillFile::buffer_full() const {
  return buffer_.size() >= kSpillBufferBytes;
}

absl::Status SpillFile::write(uint64_t reserved_bytes) {
  const absl::StatusOr<uint64_t> free = files_.free_bytes(directory_);
  // If the free space is unknown, the write itself finds out.
  if (free.ok() && *free < reserved_bytes + buffer_.size()) {
    return absl::ResourceExhaustedError("the disk has only " + std::to_string(*free >> 20) +
                                        " MiB free, and " + std::to_string(reserved_bytes >> 20) +
                                        " MiB are left for other files");
  }
  absl::Status error = rows_->file().write_at(bytes_, buffer_);
  if (!error.ok()) (void)rows_->file().truncate(bytes_);  // only to give the space back
  return error;
}

absl::Status SpillFile::flush(uint64_t reserved_bytes) {
  if (buffered_.empty()) return absl::OkStatus();
  absl::Status status = write(reserved_bytes);
  if (status.ok()) {
    for (const RowPlace& place : buffered_) rows_->add(place);
    bytes_ += buffer_.size();
    last_written_ = buffered_.back().id();
  }
  buffer_.clear();
  buffered_.clear();
  return status;
}

}  // namespace keelson::values
