// The key manager's read-only operations, `status` and `verify`. Neither changes the store or the
// active keys, and neither holds a lock while it reads stored data.
#include <utility>

#include "api/base/status.h"
#include "backends/storage/crypt/keys/key_manager.h"

namespace keelson::crypt {

// A concurrent rotation can add a seed that the scan does not know. The scan is then retried.
absl::StatusOr<KeyStatus> KeyManager::scan(ScanDepth depth, UnwrapFn unwrap) {
  constexpr int kAttempts = 5;
  if (store_ == nullptr) return KeyStatus();  // the memory backend
  absl::StatusOr<Keyring> keyring = store_->read();
  for (int attempt = 1; keyring.ok(); ++attempt) {
    KEELSON_ASSIGN_OR_RETURN(Keys unwrapped, unwrap(*keyring));
    KeyStatus out;
    out.keys = std::make_shared<const Keys>(std::move(unwrapped));
    absl::Status status = store_->scan(out.keys, depth, out.scan_result);
    if (status.ok() && depth == ScanDepth::kWithLog) status = out.scan_result.rejected;
    if (status.ok()) return out;
    absl::StatusOr<Keyring> now = store_->read();
    if (attempt == kAttempts || !now.ok() || *now == *keyring) return status;
    keyring = std::move(now);
  }
  return keyring.status();
}

std::string KeyManager::file_pending_reason(const std::string& file_hash) const {
  base::Lock lock(mutex_);
  if (file_hash == loaded_hash_) return "";
  return file_hash == file_hash_ ? "the configuration file could not be applied; see the warning"
                                 : "the configuration file has changed and is not loaded yet";
}

std::string KeyManager::data_pending_reason(const KeyStatus& status) const {
  const Keys& stored = *status.keys;
  base::Lock lock(mutex_);
  if (!stored.writes_as_configured()) {
    return stored.postponed().empty() ? "the stored keyring is not updated yet"
                                      : stored.postponed();
  }
  if (!stored.reencrypted() || !stored.scrubbed()) {
    if (!amend_status_.ok())
      return "the stored keyring cannot be updated: " + base::error_text(amend_status_);
    return progress_.empty() ? "re-encryption is about to start" : progress_;
  }
  if (keys_->found_plaintext()) return "plaintext was found, and is about to be encrypted";
  if (status.scan_result.exposed == 0) return "";
  return "plaintext was stored after encryption had finished; see \"Plaintext in an encrypted "
         "store\" in encryption.md";
}

absl::StatusOr<Keys> KeyManager::unwrap_exported(const Keyring& keyring) const {
  return unwrap_keyring(*configured_keys(), Keys(), keyring);
}

absl::StatusOr<KeyStatus> KeyManager::key_status() {
  Wiped text;
  const bool readable =
      configured() && read_configuration_file(deps_.files, options_.file, text).ok();
  // Before the scan, which must not vouch for a file that was loaded after it began.
  const std::string file_reason = readable ? file_pending_reason(hash(text.text)) : "";
  const std::shared_ptr<const ConfiguredKeys> in_use = configured_keys();
  absl::StatusOr<KeyStatus> out = scan(ScanDepth::kCheckpoint, [&](const Keyring& keyring) {
    return unwrap_keyring(*in_use, *keys(), keyring);
  });
  if (!out.ok()) return out;
  out->pending_reason = file_reason.empty() ? data_pending_reason(*out) : file_reason;
  out->matches_config = out->pending_reason.empty();
  out->warning = format_warning(kms_.probe());
  return out;
}

// Runs the startup code on a copy of the keyring, without the seeds that are already unwrapped.
absl::StatusOr<KeyStatus> KeyManager::verify() {
  ConfiguredKeys fresh;
  if (configured()) {
    Wiped text;
    absl::Status status = read_configuration_file(deps_.files, options_.file, text);
    if (status.ok()) status = parse(text.text, fresh);
    if (status.ok()) status = kms_.add_unmonitored_keks(fresh);
    if (!status.ok())
      return base::with_context("encryption configuration " + options_.file, status);
  }
  return scan(ScanDepth::kWithLog, [&](const Keyring& stored) {
    Keyring copy = stored;
    return reconcile(fresh, Keys(), {}, copy);
  });
}

}  // namespace keelson::crypt
