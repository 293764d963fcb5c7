// Keeps the active keys in sync with the encryption configuration file, which an operator may edit
// while the server runs. An invalid file is reported and leaves the active keys unchanged.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "api/base/waiter.h"
#include "backends/storage/crypt/keys/keyring_store.h"
#include "backends/storage/crypt/keys/keys.h"
#include "backends/storage/crypt/keys/reconcile.h"
#include "backends/storage/crypt/kms/kms_monitor.h"

namespace keelson::crypt {

struct KeyManagerOptions {
  std::string file;                          // "": encryption is disabled
  std::string storage_prefix = "/registry";  // --etcd-prefix of the API server
  base::Duration poll_interval = std::chrono::seconds(5);
  base::Duration kms_retry_interval = std::chrono::seconds(2);  // for an unreachable plugin
};

// All must outlive the key manager.
struct KeyManagerDeps {
  base::FileSystem& files;
  base::Digests& digests;
  base::Clock& clock;
  base::Logger& logger;
  base::Registry& metrics;
  KmsConnection* kms = nullptr;  // if null, a configuration with KMS plugins is rejected
};

// The stored keyring and data, as found by `status` or `verify`. See model::EncryptionReport.
struct KeyStatus {
  std::shared_ptr<const Keys> keys = std::make_shared<const Keys>();
  ScanResult scan_result;
  bool matches_config = false;
  std::string pending_reason;  // from key_status(): "" exactly if matches_config
  std::string warning;
};

// Thread-safe, except for open(), open_read_only(), start(), stop() and poll().
class KeyManager {
 public:
  KeyManager(KeyManagerOptions options, KeyManagerDeps deps);
  ~KeyManager() { stop(); }

  // The log calls this as soon as it can read and write `store`, before it reads any other data.
  // After an error the server must not start: the file is invalid, or lacks a KEK that the stored
  // data needs. Waits for an unreachable or unhealthy KMS plugin unless other KEKs suffice. `store`
  // must stay valid until stop() returns.
  absl::Status open(KeyringStore& store);
  // Like open(), but never changes `store`, and calls only Decrypt on plugins.
  absl::Status open_read_only(KeyringStore& store);
  // Whether a configuration file was given.
  bool configured() const { return !options_.file.empty(); }
  // The active keys; never null. Before open() they neither encrypt nor decrypt anything.
  std::shared_ptr<const Keys> keys() const;

  // Whether stored data has yet to be re-encrypted to match the active keys.
  bool reencryption_pending() const;
  // The log says what its re-encryption is doing or waiting for, for `status`; "" if nothing.
  void report_progress(std::string progress);
  // The log calls this once all its data matches `keys`. Removes the seeds that are no longer used.
  // Ignored if the stored rules have changed since `keys`.
  void finish_reencryption(const Keys& keys);
  // The log calls this once its files hold no wrapped copy that was erased before `keys`.
  void note_scrubbed(const Keys& keys);

  // Rereads the keyring, which another instance may have changed: now, or at the next poll.
  absl::Status refresh();
  void refresh_soon() { stale_ = true; }
  // Replaces the DEK seeds. New values use the new seeds immediately; stored values are
  // re-encrypted in the background.
  absl::Status rotate();
  // Returns the active keys and the wrapped seeds that they encrypt with. That keyring and the
  // configuration are enough to decrypt their output. REQUIRES: open() succeeded.
  absl::Status export_keys(std::shared_ptr<const Keys>& keys, Keyring& keyring);
  // The keys of a keyring that any member has written into a backup. May call Decrypt on plugins.
  absl::StatusOr<Keys> unwrap_exported(const Keyring& keyring) const;
  // `status`: the keyring, and how much of the last checkpoint each seed encrypts. Read-only.
  absl::StatusOr<KeyStatus> key_status();
  // `verify`: fails unless a restart with the current file could read the checkpoint and the log.
  // Read-only.
  absl::StatusOr<KeyStatus> verify();

  // Starts the thread that calls poll().
  void start(base::Threads& threads);
  void stop();
  // Checks the file and the KMS plugins once. Tests call it instead of start().
  void poll();
  // For the operator: why the file is not fully applied, and any KMS outage; "" if neither.
  std::string warning() const;
  // An error for the client if writes to `key` are rejected because of a KMS outage.
  absl::Status check_writable(std::string_view key) const { return kms_.check_writable(key); }

 private:
  using UnwrapFn = absl::FunctionRef<absl::StatusOr<Keys>(const Keyring&)>;

  void run();
  std::string hash(std::string_view text) const;
  void warn_if_world_readable();
  absl::Status parse(std::string_view text, ConfiguredKeys& out) const;
  absl::Status load(std::string_view text, LoadMode mode);
  absl::Status load_at_startup();
  // Loads the file if it has changed or `force` is set. Otherwise repeats the last result.
  absl::Status reload(bool force);
  // Reconciles the stored keyring with `next`, and activates the result.
  absl::Status apply(const std::shared_ptr<const ConfiguredKeys>& next, ReconcileOptions options)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(change_mutex_);
  // Activates the stored keyring unchanged, if it is safe to write with.
  absl::Status use_stored_keyring(const std::shared_ptr<const ConfiguredKeys>& next)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(change_mutex_);
  // Changes the stored keyring if it still has the rules of `keys`; returns whether it did.
  bool amend(const Keys& keys, absl::FunctionRef<void(Keyring&)> change);
  void activate(std::shared_ptr<const ConfiguredKeys> next, Keys keys)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(change_mutex_);
  void release_vacant_prefixes();
  absl::StatusOr<KeyStatus> scan(ScanDepth depth, UnwrapFn unwrap);
  std::shared_ptr<const ConfiguredKeys> configured_keys() const;
  // Why the file with this hash is not in use, and why the data does not match the one that is.
  std::string file_pending_reason(const std::string& file_hash) const;
  std::string data_pending_reason(const KeyStatus& status) const;
  std::string format_warning(const absl::Status& kms_health) const;
  bool read_only() const { return store_ == &copy_; }
  int64_t now_ms() const;

  const KeyManagerOptions options_;
  const KeyManagerDeps deps_;
  base::Gauge& refused_;
  base::Gauge& pending_;
  KmsMonitor kms_;
  KeyringStore* store_ = nullptr;
  MemoryKeyringStore copy_;  // used by open_read_only()

  // Owned by the thread that calls poll().
  absl::Status load_status_;           // the result of the last reload
  std::vector<std::string> occupied_;  // retained prefixes that were found to hold data

  // Held from storing seeds until they are active, so that none is removed in between.
  base::Mutex change_mutex_;
  bool reencrypt_ ABSL_GUARDED_BY(change_mutex_) = false;  // replaced keys had found plaintext
  std::atomic<bool> stale_{false};
  mutable base::Mutex mutex_;  // held only briefly
  std::shared_ptr<const Keys> keys_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const ConfiguredKeys> configured_ ABSL_GUARDED_BY(mutex_) =
      std::make_shared<const ConfiguredKeys>();
  std::string file_hash_ ABSL_GUARDED_BY(mutex_);    // of the file last loaded or rejected
  std::string loaded_hash_ ABSL_GUARDED_BY(mutex_);  // of the file in use
  std::string progress_ ABSL_GUARDED_BY(mutex_);
  absl::Status amend_status_ ABSL_GUARDED_BY(mutex_);  // of the last amend()
  absl::Status poll_status_ ABSL_GUARDED_BY(mutex_);
  base::Waiter waiter_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::crypt
