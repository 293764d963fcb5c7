#include "backends/native/database/database_loader.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "api/base/status.h"
#include "backends/native/database/ordered_work.h"
#include "backends/storage/crypt/envelope/encrypted_snapshot.h"

namespace keelson::native {

using backends::Bucket;

namespace {
// Only the newest values are copied into memory. Copying the others would take most of the time of
// a start, and a first read finds them in the system's cache.
constexpr int64_t kMaxLoadedValueBytes = int64_t{256} << 20;
constexpr base::Duration kProgressInterval = std::chrono::seconds(2);
}  // namespace

DatabaseLoader::DatabaseLoader(CheckpointFile& file, std::shared_ptr<const crypt::Keys> keys,
                               LoadParts parts)
    : file_(file),
      keys_(std::move(keys)),
      parts_(parts),
      decrypts_(file.sealed() || keys_->encrypts()),
      decrypting_(file, keys_) {}

void DatabaseLoader::check_sum() {
  if (!std::exchange(verified_, true)) corruption_ = file_.check_pages();
}

absl::Status DatabaseLoader::failure() const {
  absl::Status first = corruption_;
  first.Update(status_);
  first.Update(file_.failure());
  first.Update(decrypting_.failure());
  return first;
}

absl::Status DatabaseLoader::verify() {
  check_sum();
  return failure();
}

void DatabaseLoader::rows(Bucket bucket, const backends::RowVisitor& visit) {
  if (bucket == Bucket::kKey) check_sum();
  if (!corruption_.ok()) return;
  if (decrypts_) return decrypting_.rows(bucket, visit);
  file_.rows(bucket, visit);
}

DatabaseLoader::Piece DatabaseLoader::read_piece(const bbolt::BucketScan& scan, size_t number,
                                                 std::string& scratch) const {
  Piece piece;
  std::string decrypted;
  const auto add = [&](std::string_view key, std::string_view stored, uint64_t offset) {
    std::string_view row = stored;
    if (decrypts_) {
      KEELSON_ASSIGN_OR_RETURN(row, crypt::decrypt_key_row(*keys_, key, stored, decrypted));
    }
    const size_t evict_from =
        number < cached_from_ ? parts_.options.min_evicted_value_bytes : SIZE_MAX;
    KEELSON_ASSIGN_OR_RETURN(model::RecordRef record, model::parse_key_row(key, row, evict_from));
    piece.places.push_back(
        {record->mod(), record->sub(), static_cast<uint32_t>(stored.size()), offset});
    piece.records.push_back(std::move(record));
    return absl::OkStatus();
  };
  piece.status = scan.read(number, scratch, add, piece.leaves);
  return piece;
}

bool DatabaseLoader::deliver(Piece& piece, const backends::RecordVisitor& visit) {
  status_ = piece.status;
  if (!status_.ok()) return false;
  DatabaseFile& file = *parts_.database.file;
  for (const values::RowPlace& place : piece.places) {
    if (progress_.last >= place.id()) {
      status_ = absl::DataLossError("corrupt row in bucket key: revisions out of order");
      return false;
    }
    progress_.last = place.id();
    file.add_row(place);
  }
  // The last revision may continue in the next piece.
  if (progress_.last) parts_.database.values->set_stored(file.rows(), progress_.last->main - 1);
  for (model::RecordRef& record : piece.records) {
    if (!visit(std::move(record))) return false;
  }
  ++progress_.pieces;
  progress_.rows += piece.records.size();
  std::ranges::move(piece.leaves, std::back_inserter(progress_.leaves));
  return true;
}

void DatabaseLoader::log_progress(size_t of_pieces) {
  const base::MonotonicTime now = parts_.system.clock.now();
  if (progress_.pieces == of_pieces) {
    KEELSON_LOG(parts_.system.logger, kInfo, "loaded the database file", {"path", parts_.path},
                {"rows", progress_.rows}, {"took", now - progress_.started});
  } else if (now - progress_.logged >= kProgressInterval) {
    progress_.logged = now;
    KEELSON_LOG(parts_.system.logger, kInfo, "loading the database file", {"path", parts_.path},
                {"rows", progress_.rows}, {"percent", 100 * progress_.pieces / of_pieces});
  }
}

bool DatabaseLoader::key_records(int64_t memory_bytes, const backends::RecordVisitor& visit) {
  bbolt::Reader& pages = file_.pages();
  absl::StatusOr<std::vector<bbolt::Child>> leaves = pages.leaves(bucket_name(Bucket::kKey));
  status_ = leaves.status();
  if (!leaves.ok()) return true;
  if (leaves->empty()) return false;  // a few rows at most, which lie within the root
  parts_.database.file = std::make_unique<DatabaseFile>(file_.file(), parts_.path,
                                                        parts_.options.min_evicted_value_bytes);
  if (decrypts_) parts_.database.file->decrypt_with(keys_);
  progress_.started = progress_.logged = parts_.system.clock.now();
  const bbolt::BucketScan scan(*file_.file(), pages.page_size(), pages.pages(), *leaves);
  const auto cached = std::clamp<int64_t>(memory_bytes / 4, 0, kMaxLoadedValueBytes);
  const size_t cached_pieces =
      (cached + bbolt::BucketScan::kPieceBytes / 2) / bbolt::BucketScan::kPieceBytes;
  cached_from_ = scan.pieces() - std::min(scan.pieces(), cached_pieces);
  OrderedWork<Piece>(scan.pieces(), parts_.options.load_threads)
      .run(
          parts_.system.threads, "load",
          [&](size_t number, std::string& scratch) { return read_piece(scan, number, scratch); },
          [&](Piece& piece) {
            if (!deliver(piece, visit)) return false;
            log_progress(scan.pieces());
            return true;
          });
  if (progress_.pieces == scan.pieces() && failure().ok()) attach();
  check_sum();
  return true;
}

// A file that cannot be changed in place is replaced by the first checkpoint.
void DatabaseLoader::attach() {
  FileContents contents;
  contents.revision = progress_.last ? progress_.last->main : 0;
  file_.rows(Bucket::kMeta, [&](std::string_view key, std::string_view value) {
    if (key == kFinishedCompactionRow) contents.finished_compaction = value;
    if (key != kFinishedCompactionRow && key != kScheduledCompactionRow) return true;
    if (const auto compacted = model::parse_row_id(value))
      contents.compacted = std::max(contents.compacted, compacted->main);
    return true;
  });
  contents.revision = std::max(contents.revision, contents.compacted);
  DatabaseFile& file = *parts_.database.file;
  parts_.database.values->set_stored(file.rows(), contents.revision);
  bbolt::Reader& pages = file_.pages();
  const bool has_empty_leaf = std::ranges::count(progress_.leaves, 0u, &bbolt::Child::elements) > 0;
  if (pages.page_size() != bbolt::kPageSize || pages.buckets().size() != backends::kBucketCount ||
      has_empty_leaf) {
    return;
  }
  auto state = pages.load_state(bucket_name(Bucket::kKey), std::move(progress_.leaves));
  verified_ = true;
  corruption_ = state.status();
  if (!state.ok()) return;
  contents.pages = *std::move(state);
  contents.outdated = !pages.layout().sum;  // etcd's
  contents.encrypted = file_.sealed();
  crypt::Keyring keyring;
  if (contents.encrypted && !crypt::read_keyring(file_, keyring).ok()) return;
  for (const crypt::WrappedSeed& seed : keyring.seeds) contents.seeds.push_back(seed.id);
  file.set_contents(std::move(contents));
}

}  // namespace keelson::native
