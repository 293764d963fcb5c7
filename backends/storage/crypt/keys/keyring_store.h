// Storage for the keyring. Each log backend provides its own.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/base/file.h"
#include "api/base/mutex.h"
#include "backends/storage/crypt/keys/keys.h"
#include "backends/storage/crypt/keys/scan_result.h"

namespace keelson::crypt {

// Thread-safe. Error messages are written for the operator.
class KeyringStore {
 public:
  virtual ~KeyringStore() = default;
  // Atomically reads the keyring (empty if nothing was ever encrypted), applies `change`, and
  // stores the result durably if it differs. If `change` fails, nothing is stored and its error is
  // returned. `change` may take seconds and may be called again with a newer keyring; only the last
  // call counts.
  virtual absl::Status update(absl::FunctionRef<absl::Status(Keyring& keyring)> change) = 0;

  // Returns the stored keyring. Writes nothing.
  virtual absl::StatusOr<Keyring> read() = 0;

  // Decrypts and counts the stored data. A value that cannot be decrypted is an error.
  virtual absl::Status scan(std::shared_ptr<const Keys> keys, ScanDepth, ScanResult& out) {
    (void)keys;
    out.reset();
    return absl::OkStatus();
  }

  // For a shared store, and only within update(): the KEKs of the other live instances, and the
  // KEKs that this instance announces if the update succeeds.
  virtual std::vector<InstanceKeys> peers() const { return {}; }
  virtual void publish(const InstanceKeys&) {}
};

// An in-memory keyring, for reading an encrypted store without changing it.
class MemoryKeyringStore final : public KeyringStore {
 public:
  explicit MemoryKeyringStore(Keyring keyring = {}) : keyring_(std::move(keyring)) {}
  absl::Status update(absl::FunctionRef<absl::Status(Keyring& keyring)> change) override;
  absl::StatusOr<Keyring> read() override;

 private:
  base::Mutex mutex_;
  Keyring keyring_ ABSL_GUARDED_BY(mutex_);
};

// A keyring in a file that is replaced atomically. See docs/formats/data_directory.md.
class KeyringFile : public KeyringStore {
 public:
  KeyringFile(base::FileSystem& files, std::string path) : files_(files), path_(std::move(path)) {}
  absl::Status update(absl::FunctionRef<absl::Status(Keyring& keyring)> change) override;
  absl::StatusOr<Keyring> read() override;

 private:
  // Supplies the keyring while the file does not exist. The first update() stores it.
  virtual absl::Status read_initial(Keyring&) { return absl::OkStatus(); }
  absl::Status load(Keyring& out);
  absl::Status write(const Keyring& keyring);

  base::FileSystem& files_;
  const std::string path_;
  base::Mutex mutex_;
  bool unsynced_ = false;  // the file was replaced, but perhaps not durably
};

}  // namespace keelson::crypt
