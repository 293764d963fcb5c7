#include "backends/native/entries/log_encryption.h"

#include <utility>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/storage/crypt/envelope/encrypted_rows.h"
#include "backends/storage/crypt/envelope/encrypted_snapshot.h"

namespace keelson::native {
namespace {

constexpr size_t kMaxRetainedBuffer = size_t{8} << 20;

crypt::DataContext context_of(Index index, Term term) {
  return {crypt::DataContext::Kind::kLogEntry, index.value(), term.value()};
}

absl::Status decrypt_entry(const crypt::Keys& keys, const wal::EntryPlace& place,
                           std::string_view envelope, std::string& out) {
  const crypt::Keys::DecryptResult result =
      keys.decrypt(context_of(place.index, place.term), envelope, out);
  if (result == crypt::Keys::DecryptResult::kOk) return absl::OkStatus();
  return absl::DataLossError(crypt::Keys::describe(result, envelope) + ", entry " +
                             std::to_string(place.index.value()) + " of the write-ahead log");
}

// Null if the file does not exist.
absl::StatusOr<std::unique_ptr<CheckpointFile>> open_database(base::FileSystem& files,
                                                              const std::string& path) {
  if (!files.exists(path)) return nullptr;
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file,
                           files.open(path, base::OpenMode::kRead, 0));
  auto checkpoint = CheckpointFile::open(std::move(file));
  if (!checkpoint.ok()) return base::with_context(path, checkpoint.status());
  return checkpoint;
}

}  // namespace

// `etcdutl snapshot restore` creates a directory with nothing but the database file.
absl::Status DirectoryKeyring::read_initial(crypt::Keyring& out) {
  if (database_damaged_) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(const auto checkpoint, open_database(files_, directory_.database()));
  if (checkpoint == nullptr || !checkpoint->sealed()) return absl::OkStatus();
  const absl::Status status = crypt::read_keyring(*checkpoint, out);
  if (status.ok()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      directory_.database() + " is encrypted and holds no keyring that can be used (" +
      base::error_text(status) + "): copy member/seeds.json from the original data directory to " +
      directory_.keyring_file());
}

// The log is written and truncated meanwhile, which can look like corruption. Real corruption shows
// at the same place twice.
absl::Status DirectoryKeyring::scan(std::shared_ptr<const crypt::Keys> keys, crypt::ScanDepth depth,
                                    crypt::ScanResult& out) {
  constexpr int kAttempts = 10;
  absl::Status previous;
  for (int attempt = 1;; ++attempt) {
    out.reset();
    Index index;
    KEELSON_RETURN_IF_ERROR(count_rows(keys, index, out));
    if (depth == crypt::ScanDepth::kCheckpoint) return absl::OkStatus();
    absl::Status status = count_entries(*keys, index, out);
    if (status.ok() || status == previous || attempt == kAttempts) return status;
    previous = std::move(status);
  }
}

absl::Status DirectoryKeyring::count_rows(const std::shared_ptr<const crypt::Keys>& keys,
                                          Index& index, crypt::ScanResult& out) {
  KEELSON_ASSIGN_OR_RETURN(const auto checkpoint, open_database(files_, directory_.database()));
  if (checkpoint == nullptr) return absl::OkStatus();
  index = checkpoint->index();
  crypt::DecryptingReader rows(*checkpoint, keys);
  rows.count_into(&out);
  rows.rows(backends::Bucket::kKey, [&](std::string_view key, std::string_view) {
    out.revision = static_cast<Revision>(base::load_be64(key.data()));
    return true;
  });
  return base::with_context(directory_.database(), rows.failure());
}

absl::Status DirectoryKeyring::count_entries(const crypt::Keys& keys, Index after,
                                             crypt::ScanResult& out) {
  wal::Recovered log;
  KEELSON_RETURN_IF_ERROR(wal::recover(files_, directory_.log(), after, log));
  std::string decrypted;
  const auto visit = [&](const wal::EntryPlace& place, std::string_view stored) {
    if (place.sealed) KEELSON_RETURN_IF_ERROR(decrypt_entry(keys, place, stored, decrypted));
    if (place.index <= after || place.type != core::EntryType::kNormal) return absl::OkStatus();
    const std::string_view command = place.sealed ? std::string_view(decrypted) : stored;
    out.add_record(keys, {&command, 1}, place.sealed ? crypt::seed_of(stored) : crypt::SeedId());
    return absl::OkStatus();
  };
  return wal::read_entries(files_, directory_.log(), log, {0, log.entries.size()}, visit);
}

absl::Status DirectoryKeyring::remove_broken_segments() {
  KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.list(directory_.log()));
  for (const std::string& name : names) {
    if (!name.ends_with(".wal.broken")) continue;
    KEELSON_RETURN_IF_ERROR(files_.remove(directory_.log() + "/" + name));
    KEELSON_RETURN_IF_ERROR(files_.sync_dir(directory_.log()));
  }
  return absl::OkStatus();
}

absl::Status LogEncryption::start(bool read_only) {
  if (!started_) KEELSON_RETURN_IF_ERROR(open_keys(read_only));
  started_ = true;
  return absl::OkStatus();
}

absl::Status LogEncryption::start_for_repair() {
  keyring_.set_database_damaged(true);
  absl::Status status = start(/*read_only=*/false);
  keyring_.set_database_damaged(false);
  return status;
}

absl::Status LogEncryption::open_keys(bool read_only) {
  if (key_manager_ != nullptr)
    return read_only ? key_manager_->open_read_only(keyring_) : key_manager_->open(keyring_);
  return keyring_.update([](const crypt::Keyring& keyring) {
    if (keyring.seeds.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "the stored data is encrypted: set --encryption-config to read it");
  });
}

std::shared_ptr<const crypt::Keys> LogEncryption::keys() const {
  static const auto none = std::make_shared<const crypt::Keys>();
  return key_manager_ == nullptr ? none : key_manager_->keys();
}

void LogEncryption::encrypt(std::span<core::Entry> entries) {
  if (!configured()) return;  // avoids taking a lock for every batch
  const std::shared_ptr<const crypt::Keys> keys = key_manager_->keys();
  if (!keys->encrypts()) return;
  size_t capacity = 0;
  for (const core::Entry& entry : entries) capacity += entry.data.size() + crypt::kEnvelopeBytes;
  envelopes_.clear();
  if (envelopes_.capacity() > kMaxRetainedBuffer) envelopes_.shrink_to_fit();
  envelopes_.reserve(capacity);  // a reallocation would invalidate the views
  for (core::Entry& entry : entries) {
    if (entry.type != core::EntryType::kNormal) continue;
    const crypt::SeedId seed = keys->seed_for_command(entry.data);
    if (seed == crypt::SeedId()) continue;
    const size_t at = envelopes_.size();
    keys->encrypt(seed, context_of(entry.index, entry.term), entry.data, envelopes_);
    entry.data = std::string_view(envelopes_).substr(at);
    entry.sealed = true;
  }
}

absl::Status LogEncryption::decrypt(const wal::EntryPlace& place, std::string_view envelope,
                                    std::string& out) const {
  return decrypt_entry(*keys(), place, envelope, out);
}

absl::Status LogEncryption::check_plaintext(const wal::EntryPlace& place,
                                            std::string_view data) const {
  if (!configured() || place.type != core::EntryType::kNormal) return absl::OkStatus();
  return keys()->admit_plaintext_command(data);
}

absl::Status LogEncryption::to_plaintext(core::Entry& entry) const {
  const wal::EntryPlace place{entry.index, entry.term, entry.type, entry.sealed};
  auto data = std::make_shared<std::string>();
  if (entry.sealed) {
    KEELSON_RETURN_IF_ERROR(decrypt(place, entry.data, *data));
  } else {
    KEELSON_RETURN_IF_ERROR(check_plaintext(place, entry.data));
    data->assign(entry.data);
  }
  entry.data = *data;
  entry.sealed = false;
  entry.owner = std::move(data);
  return absl::OkStatus();
}

// The database file has a copy of the keyring, so it is rewritten when a key has been erased.
LogEncryption::Step LogEncryption::scrub() {
  if (scrubbing_ != nullptr && checkpoint_saved_) key_manager_->note_scrubbed(*scrubbing_);
  checkpoint_saved_ = false;
  scrubbing_ = key_manager_->keys();
  if (!scrubbing_->scrubbed()) return Step::kCheckpoint;
  scrubbing_.reset();
  return Step::kNone;
}

absl::StatusOr<LogEncryption::Step> LogEncryption::next_step(Index applied, Index oldest) {
  if (key_manager_ == nullptr) return Step::kNone;
  if (target_ == nullptr && !key_manager_->reencryption_pending()) return scrub();
  scrubbing_.reset();
  const std::shared_ptr<const crypt::Keys> now = key_manager_->keys();
  if (target_ == nullptr || !target_->same_rules(*now)) {
    target_ = now;
    checkpoint_saved_ = false;
    segment_start_ = 0;
    reencrypting_ = true;
    return Step::kEndSegment;
  }
  const Index segment_start(segment_start_);
  if (segment_start == Index()) return Step::kEndSegment;  // retry: the disk may have been full
  if (applied < segment_start) return Step::kCommitEntry;
  if (!checkpoint_saved_) return Step::kCheckpoint;
  if (oldest < segment_start) return Step::kRemoveSegments;
  if (target_->encrypts()) KEELSON_RETURN_IF_ERROR(keyring_.remove_broken_segments());
  key_manager_->finish_reencryption(*target_);
  // The checkpoint never had the seeds that were retired just now.
  const std::shared_ptr<const crypt::Keys> after = key_manager_->keys();
  if (!after->scrubbed() && after->keyring().seeds == target_->portable_keyring().seeds)
    key_manager_->note_scrubbed(*after);
  target_.reset();
  reencrypting_ = false;
  return Step::kNone;
}

}  // namespace keelson::native
