#include "backends/storage/crypt/keys/keyring_store.h"

#include "api/base/replace_file.h"
#include "api/base/status.h"

namespace keelson::crypt {

using base::OpenMode;

absl::StatusOr<Keyring> MemoryKeyringStore::read() {
  base::Lock lock(mutex_);
  return keyring_;
}

absl::Status MemoryKeyringStore::update(absl::FunctionRef<absl::Status(Keyring& keyring)> change) {
  base::Lock lock(mutex_);
  Keyring keyring = keyring_;
  KEELSON_RETURN_IF_ERROR(change(keyring));
  keyring_ = std::move(keyring);
  return absl::OkStatus();
}

absl::Status KeyringFile::update(absl::FunctionRef<absl::Status(Keyring& keyring)> change) {
  base::Lock lock(mutex_);
  Keyring keyring;
  KEELSON_RETURN_IF_ERROR(load(keyring));
  const Keyring before = keyring;
  KEELSON_RETURN_IF_ERROR(change(keyring));
  const bool durable = !unsynced_ && (keyring.seeds.empty() || files_.exists(path_));
  return keyring == before && durable ? absl::OkStatus() : write(keyring);
}

absl::StatusOr<Keyring> KeyringFile::read() {
  base::Lock lock(mutex_);
  if (unsynced_) return absl::UnavailableError(path_ + " could not be synced");
  Keyring keyring;
  KEELSON_RETURN_IF_ERROR(load(keyring));
  return keyring;
}

absl::Status KeyringFile::load(Keyring& out) {
  out = {};
  if (!files_.exists(path_)) return read_initial(out);
  std::string text;
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file,
                           files_.open(path_, OpenMode::kRead, 0));
  KEELSON_ASSIGN_OR_RETURN(const uint64_t size, file->size());
  KEELSON_RETURN_IF_ERROR(file->read_at(0, size, text));
  if (decode(text, out)) return absl::OkStatus();
  return absl::DataLossError("keyring " + path_ + " is corrupt, or was written by a newer release");
}

absl::Status KeyringFile::write(const Keyring& keyring) {
  KEELSON_RETURN_IF_ERROR(base::replace_file(files_, path_, 0600, encode(keyring)));
  absl::Status error = files_.sync_dir(base::folder_of(path_));
  unsynced_ = !error.ok();
  return error;
}

}  // namespace keelson::crypt
