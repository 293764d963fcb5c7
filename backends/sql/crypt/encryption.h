// Encryption at rest for the SQL log (see backends/storage/crypt): encrypts batches before they are
// appended to table `log`, and decrypts them when they are read.
//
// Instances that share a database load new keys at different times. A key is used only after every
// live instance has loaded it (keyring_table.h), and an instance with an outdated keyring cannot
// write (keyring_fence.h). An entry of kSealedLevel stops releases that cannot decrypt.
#pragma once

#include <atomic>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "api/base/mutex.h"
#include "backends/sql/crypt/keyring_table.h"
#include "backends/sql/driver/database.h"
#include "backends/sql/tables/batch.h"
#include "backends/storage/crypt/keys/key_manager.h"

namespace keelson::sql {

class Encryption {
 public:
  // Without a key manager nothing is encrypted or decrypted. The arguments must outlive it.
  Encryption(crypt::KeyManager* key_manager, const Database& database, int64_t instance)
      : key_manager_(key_manager), database_(database), keyring_table_(database, instance) {}

  // Loads the keyring. Call it on the starting thread, after this instance has registered in
  // `instances` and before any data is read.
  absl::Status start();
  // Whether there is an encryption configuration.
  bool configured() const { return key_manager_ != nullptr && key_manager_->configured(); }

  // --- any thread ---

  // The keys for reads.
  std::shared_ptr<const crypt::Keys> keys() const;
  // The keys for writes, as of the last adopt() or append().
  std::shared_ptr<const crypt::Keys> writing() const;
  // The level that the log's entries need, see backends::Log::level().
  uint64_t level() const { return level_wanted_; }
  crypt::KeyManager* key_manager() { return key_manager_; }
  KeyringTable& keyring_table() { return keyring_table_; }

  // --- the log's thread, or the starting one ---

  // Switches writes to the current keys. If it returns true, level() has risen and the caller must
  // notify the listener.
  bool adopt();
  // Session::append() under the keyring check. The commands are encrypted if one names a protected
  // key; `encrypted` is then what was stored, otherwise "". Outdated keys are refreshed and the
  // append is repeated; kStaleKeyring: this instance cannot open the current keyring.
  absl::StatusOr<Position> append(Session& session, Append batch, std::string& encrypted);
  // Sets `commands` to the row's plaintext, valid until the next call and while the row lives.
  // Fails if the row cannot be decrypted, or is plaintext where encryption is required.
  absl::Status open(const LogRow& row, std::string_view& commands);
  // Track the feature level, from the loaded checkpoint and from later commands.
  void observe_settings(std::string_view row);
  void observe_commands(std::span<const std::string_view> commands);
  // Reloads the keyring from the database.
  absl::Status refresh();

 private:
  void update_write_keys();
  absl::Status try_open(const LogRow& row, std::string_view& commands);

  crypt::KeyManager* const key_manager_;
  const Database& database_;
  KeyringTable keyring_table_;
  std::atomic<uint64_t> level_wanted_{0};
  uint64_t level_ = 0;
  std::string decrypted_;
  mutable base::Mutex mutex_;
  std::shared_ptr<const crypt::Keys> writing_ ABSL_GUARDED_BY(mutex_) =
      std::make_shared<const crypt::Keys>();
};

}  // namespace keelson::sql
