// The keyring in table `seeds`, and the key status that instances exchange through `instances`.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/mutex.h"
#include "backends/sql/crypt/key_status.h"
#include "backends/sql/driver/database.h"
#include "backends/storage/crypt/keys/keyring_store.h"

namespace keelson::sql {

// Stores `keyring` and upgrades the schema to kEncryptedVersion.
// REQUIRES: an open transaction that holds Session::lock() and also calls update_fence().
absl::Status put_keyring(Session& session, const crypt::Keyring& keyring, bool shared);
// An empty one if none is stored.
absl::StatusOr<crypt::Keyring> read_keyring(Session& session);

// Thread-safe. Each update opens its own connection and holds Session::lock() while it reads and
// while it writes, but not during `change`. If the keyring or another instance's keys change in
// between, `change` is called again.
class KeyringTable final : public crypt::KeyringStore {
 public:
  // `database` must outlive it. `instance` is the ID of this instance's row.
  KeyringTable(const Database& database, int64_t instance)
      : database_(database), instance_(instance) {}

  // The first keyring upgrades the schema to kEncryptedVersion, which older releases reject.
  absl::Status update(absl::FunctionRef<absl::Status(crypt::Keyring& keyring)> change) override;
  absl::StatusOr<crypt::Keyring> read() override;
  absl::Status scan(std::shared_ptr<const crypt::Keys> keys, crypt::ScanDepth depth,
                    crypt::ScanResult& out) override;
  std::vector<crypt::InstanceKeys> peers() const override { return others_; }
  void publish(const crypt::InstanceKeys& keys) override { published_ = keys; }

  // After an outage of the database all heartbeats are old. Other instances then count as live for
  // so many milliseconds longer, so that their keys are not erased before they can reconnect.
  void extend_liveness(int64_t milliseconds) { extra_liveness_ms_ = milliseconds; }

  // Records the crypt::Keys::rules_digest() that this instance writes with from now on.
  void writes_with(const std::string& mark);
  // This instance's encoded KeyStatus.
  std::string encoded_key_status() const;
  // Stores the key status if it has changed.
  absl::Status sync_key_status(Session& session);

 private:
  struct Stored {
    crypt::Keyring keyring;
    std::vector<crypt::InstanceKeys> others;
    friend bool operator==(const Stored&, const Stored&) = default;
  };

  absl::Status run_update(absl::FunctionRef<absl::Status(crypt::Keyring& keyring)> change);
  // Leaves the transaction open, and the lock held.
  absl::StatusOr<Stored> lock_and_read(Session& session);
  absl::Status write(Session& session, const crypt::Keyring& before, const crypt::Keyring& keyring);

  const Database& database_;
  const int64_t instance_;
  base::Mutex update_mutex_;
  std::vector<crypt::InstanceKeys> others_;       // of the running update
  std::optional<crypt::InstanceKeys> published_;  // likewise
  std::atomic<int64_t> extra_liveness_ms_{0};
  mutable base::Mutex mutex_;
  KeyStatus own_ ABSL_GUARDED_BY(mutex_);
  std::string stored_status_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::sql
