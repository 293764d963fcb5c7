#include "backends/storage/crypt/keys/key_manager.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/base/status.h"
#include "backends/storage/crypt/config/configuration.h"
#include "backends/storage/crypt/config/configuration_warnings.h"

namespace keelson::crypt {
namespace {

KeksByProvider make_local_keks(const Configuration& configuration) {
  KeksByProvider out;
  for (const Provider& provider : configuration.providers) {
    std::vector<std::shared_ptr<Kek>>& keys = out.emplace_back();
    for (const Provider::Key& key : provider.keys)
      keys.push_back(make_local_kek(provider.kind, key));
  }
  return out;
}

std::string retained_warning(const Keys& keys) {
  if (keys.retained().empty()) return "";
  return "the encryption configuration no longer lists \"" +
         absl::StrJoin(keys.retained(), "\", \"") +
         "\"; these prefixes stay encrypted until `identity` is listed first for them";
}

// A legacy keyring does not record which prefixes are encrypted, so the data is scanned unless it
// was written with this configuration. The log's recovery reports unreadable data.
std::set<std::string> find_unlisted(const ConfiguredKeys& configured, const Keys& previous,
                                    const Keyring& keyring, KeyringStore& store) {
  if (keyring.epoch > 0 || keyring.seeds.empty()) return {};
  absl::StatusOr<Keys> keys = unwrap_keyring(configured, previous, keyring);
  if (!keys.ok() || keys->reencrypted()) return {};
  ScanResult scan_result;
  store.scan(std::make_shared<const Keys>(*std::move(keys)), ScanDepth::kWithLog, scan_result)
      .IgnoreError();
  return scan_result.unlisted;
}

}  // namespace

KeyManager::KeyManager(KeyManagerOptions options, KeyManagerDeps deps)
    : options_(std::move(options)),
      deps_(deps),
      refused_(deps.metrics.gauge("keelson_encryption_config_refused",
                                  "Whether the encryption configuration file was rejected and is "
                                  "not applied (1) or not (0).",
                                  {}, {base::Vital::kEncryptionConfigRefused})),
      pending_(deps.metrics.gauge("keelson_encryption_pending",
                                  "Whether stored data awaits re-encryption to match the "
                                  "encryption configuration (1) or not (0).")),
      kms_(deps.kms, options_.kms_retry_interval, deps.clock, deps.logger, deps.metrics),
      keys_(std::make_shared<const Keys>()) {}

std::shared_ptr<const Keys> KeyManager::keys() const {
  base::Lock lock(mutex_);
  return keys_;
}

std::shared_ptr<const ConfiguredKeys> KeyManager::configured_keys() const {
  base::Lock lock(mutex_);
  return configured_;
}

std::string KeyManager::warning() const {
  return format_warning(kms_.health());
}

std::string KeyManager::format_warning(const absl::Status& kms_health) const {
  base::Lock lock(mutex_);
  std::string out = poll_status_.ok()
                        ? keys_->postponed()
                        : "configuration not applied: " + base::error_text(poll_status_);
  for (const std::string& more : {base::error_text(kms_health), retained_warning(*keys_)}) {
    if (out.find(more) == std::string::npos) out.append(out.empty() ? "" : "; ").append(more);
  }
  return out;
}

absl::Status KeyManager::open(KeyringStore& store) {
  store_ = &store;
  if (configured()) {
    absl::Status status = load_at_startup();
    while (!status.ok() && kms_.wait_for_retry(status)) status = load_at_startup();
    warn_if_world_readable();
    return base::with_context("encryption configuration " + options_.file, status);
  }
  return store.update([](const Keyring& keyring) {
    if (keyring.seeds.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "the stored data is encrypted: set --encryption-config to a file that lists key " +
        keyring.seeds.back().key());
  });
}

absl::Status KeyManager::load_at_startup() {
  Wiped text;
  KEELSON_RETURN_IF_ERROR(read_configuration_file(deps_.files, options_.file, text));
  absl::Status status = load(text.text, read_only() ? LoadMode::kRestore : LoadMode::kStart);
  base::Lock lock(mutex_);
  if (file_hash_.empty()) log_configuration_warnings(text.text, deps_.logger);
  file_hash_ = hash(text.text);
  return status;
}

absl::Status KeyManager::open_read_only(KeyringStore& store) {
  KEELSON_ASSIGN_OR_RETURN(const Keyring stored, store.read());
  KEELSON_RETURN_IF_ERROR(copy_.update([&](Keyring& copy) {
    copy = stored;
    return absl::OkStatus();
  }));
  return open(copy_);
}

// The keyring is read again, because another instance may have added or erased copies.
absl::Status KeyManager::export_keys(std::shared_ptr<const Keys>& keys, Keyring& keyring) {
  base::Lock change_lock(change_mutex_);
  absl::Status status = use_stored_keyring(configured_keys());
  keys = this->keys();
  keyring = keys->portable_keyring();
  return status;
}

std::string KeyManager::hash(std::string_view text) const {
  std::unique_ptr<base::Sha256> sum = deps_.digests.sha256();
  sum->update(text);
  const std::array<char, 32> out = sum->finish();
  return {out.data(), out.size()};
}

absl::Status KeyManager::parse(std::string_view text, ConfiguredKeys& out) const {
  KEELSON_RETURN_IF_ERROR(read_configuration(text, options_.storage_prefix, out.configuration));
  out.keys = make_local_keks(out.configuration);
  return absl::OkStatus();
}

absl::Status KeyManager::load(std::string_view text, LoadMode mode) {
  auto next = std::make_shared<ConfiguredKeys>();
  KEELSON_RETURN_IF_ERROR(parse(text, *next));
  KEELSON_RETURN_IF_ERROR(kms_.begin_load(*next, mode));
  base::Lock change_lock(change_mutex_);
  absl::Status status =
      mode == LoadMode::kRestore ? use_stored_keyring(next) : apply(next, {.new_file = true});
  // A full disk or a read-only database must not stop a server that can read its data.
  if (absl::IsUnavailable(status) && mode == LoadMode::kStart && use_stored_keyring(next).ok()) {
    const std::shared_ptr<const Keys> stored = keys();
    if (stored->writes_as_configured() && stored->reencrypted()) status = absl::OkStatus();
  }
  KEELSON_RETURN_IF_ERROR(status);
  kms_.commit_load(next->configuration);
  base::Lock lock(mutex_);
  loaded_hash_ = hash(text);
  return status;
}

int64_t KeyManager::now_ms() const {
  const base::Duration now = deps_.clock.wall().since_epoch;
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

// A seed is stored before any value is encrypted with it. Returns Unavailable if the store failed.
absl::Status KeyManager::apply(const std::shared_ptr<const ConfiguredKeys>& next,
                               ReconcileOptions options) {
  const std::shared_ptr<const Keys> previous = keys();
  options.now_ms = now_ms();
  options.reencrypt = reencrypt_ || previous->found_plaintext();
  absl::StatusOr<Keys> result = Keys();
  const absl::Status stored = store_->update([&](Keyring& keyring) {
    options.peers = store_->peers();
    options.unlisted = find_unlisted(*next, *previous, keyring, *store_);
    result = reconcile(*next, *previous, options, keyring);
    store_->publish(next->summary());
    return result.status();
  });
  if (!result.ok()) return result.status();
  if (!stored.ok()) {
    stale_ = true;  // the write may have happened
    return absl::UnavailableError(stored.message());
  }
  activate(next, *std::move(result));
  if (options.reencrypt) {
    KEELSON_LOG(deps_.logger, kWarn, "found plaintext in an encrypted resource; encrypting it");
    reencrypt_ = false;
  }
  return absl::OkStatus();
}

absl::Status KeyManager::use_stored_keyring(const std::shared_ptr<const ConfiguredKeys>& next) {
  const std::shared_ptr<const Keys> previous = keys();
  KEELSON_ASSIGN_OR_RETURN(const Keyring keyring, store_->read());
  KEELSON_ASSIGN_OR_RETURN(Keys stored, unwrap_keyring(*next, *previous, keyring));
  // This happens when a database is restored from a backup taken before encryption was enabled.
  if (!stored.writes_as_configured() && !stored.same_rules(*previous) && !read_only())
    return absl::FailedPreconditionError("the stored keyring differs from the configuration");
  activate(next, std::move(stored));
  return absl::OkStatus();
}

void KeyManager::activate(std::shared_ptr<const ConfiguredKeys> next, Keys keys) {
  base::Lock lock(mutex_);
  if (!keys.postponed().empty() && keys.postponed() != keys_->postponed())
    KEELSON_LOG(deps_.logger, kWarn, keys.postponed());
  if (!keys.retained().empty() && keys.retained() != keys_->retained() && !read_only())
    KEELSON_LOG(deps_.logger, kWarn, retained_warning(keys));
  if (keys_->found_plaintext()) stale_ = reencrypt_ = true;
  pending_.set(keys.reencrypted() && keys.scrubbed() && keys.writes_as_configured() ? 0 : 1);
  if (keys.reencrypted() && keys.scrubbed()) amend_status_ = absl::OkStatus();
  configured_ = std::move(next);
  keys_ = std::make_shared<const Keys>(std::move(keys));
}

absl::Status KeyManager::refresh() {
  if (!configured() || store_ == nullptr || read_only()) return absl::OkStatus();
  base::Lock change_lock(change_mutex_);
  absl::Status status = apply(configured_keys(), {});
  // Other instances' writes must stay readable even if this one cannot update the keyring.
  if (!status.ok()) use_stored_keyring(configured_keys()).IgnoreError();
  return status;
}

absl::Status KeyManager::rotate() {
  if (!configured())
    return absl::FailedPreconditionError("the server was started without --encryption-config");
  base::Lock change_lock(change_mutex_);
  return apply(configured_keys(), {.rotate = true});
}

bool KeyManager::reencryption_pending() const {
  return !keys()->reencrypted();
}

void KeyManager::report_progress(std::string progress) {
  base::Lock lock(mutex_);
  progress_ = std::move(progress);
}

bool KeyManager::amend(const Keys& keys, absl::FunctionRef<void(Keyring&)> change) {
  base::Lock change_lock(change_mutex_);
  absl::StatusOr<Keys> result;
  bool current = false;
  const absl::Status stored = store_->update([&](Keyring& keyring) {
    result = unwrap_keyring(*configured_keys(), *this->keys(), keyring);
    current = result.ok() && result->same_rules(keys) && this->keys()->same_rules(keys);
    if (current) {
      change(keyring);
      result = unwrap_keyring(*configured_keys(), *result, keyring);
    }
    return result.status();
  });
  {
    base::Lock lock(mutex_);
    amend_status_ = stored;
  }
  if (!stored.ok()) {
    KEELSON_LOG(deps_.logger, kError, "failed to update the stored keyring",
                {"error", base::error_text(stored)});
  }
  if (!stored.ok() || !current) {
    stale_ = true;
    return false;
  }
  activate(configured_keys(), *std::move(result));
  return true;
}

void KeyManager::finish_reencryption(const Keys& keys) {
  const bool stored = amend(keys, [&](Keyring& keyring) {
    keyring.settled = keys.rules_digest();
    for (WriteRule& rule : keyring.rules) rule.complete = rule.seed != SeedId();
    // Re-encryption rewrites the store's files, which also removes copies erased before it began.
    keyring.scrubbed = std::max(keyring.scrubbed, keys.keyring().erased);
    const size_t retired = std::erase_if(keyring.seeds, [&](const WrappedSeed& seed) {
      return !keys.secret(seed.id).empty() && !keys.writes_with(seed.id);
    });
    if (retired > 0 && keyring.epoch > 0) ++keyring.erased;
  });
  if (stored)
    KEELSON_LOG(deps_.logger, kInfo, "all stored data matches the encryption configuration");
}

void KeyManager::note_scrubbed(const Keys& keys) {
  (void)amend(keys, [&](Keyring& keyring) {
    keyring.scrubbed = std::max(keyring.scrubbed, keys.keyring().erased);
  });
}

// Otherwise a name that was misspelt once would keep the store encrypted for ever.
void KeyManager::release_vacant_prefixes() {
  const std::shared_ptr<const Keys> now = keys();
  if (now->retained().empty()) occupied_.clear();
  if (now->retained() == occupied_ || !now->postponed().empty()) return;
  ScanResult scan_result;
  if (!store_->scan(now, ScanDepth::kWithLog, scan_result).ok()) return;
  ReconcileOptions options;
  occupied_.clear();
  for (const std::string& prefix : now->retained()) {
    if (scan_result.occupied.contains(prefix)) {
      occupied_.push_back(prefix);
    } else {
      options.vacant.insert(prefix);
    }
  }
  base::Lock change_lock(change_mutex_);
  if (!options.vacant.empty())
    apply(configured_keys(), std::move(options)).IgnoreError();  // poll() retries
}

void KeyManager::warn_if_world_readable() {
  constexpr uint32_t kOthersRead = 04;
  const absl::StatusOr<uint32_t> bits = deps_.files.permissions(options_.file);
  if (!bits.ok() || (*bits & kOthersRead) == 0) return;
  KEELSON_LOG(deps_.logger, kWarn,
              "the encryption configuration is world-readable, which exposes its keys; restrict "
              "its permissions",
              {"path", options_.file});
}

absl::Status KeyManager::reload(bool force) {
  Wiped text;
  KEELSON_RETURN_IF_ERROR(read_configuration_file(deps_.files, options_.file, text));
  std::string digest = hash(text.text);
  base::Lock lock(mutex_);
  const bool changed = digest != file_hash_;
  lock.unlock();
  if (!changed && !force) return load_status_;
  if (changed) log_configuration_warnings(text.text, deps_.logger);
  load_status_ = load(text.text, LoadMode::kReload);
  lock.lock();
  file_hash_ = std::move(digest);
  lock.unlock();
  if (load_status_.ok() && changed) {
    KEELSON_LOG(deps_.logger, kInfo, "the encryption configuration has changed",
                {"path", options_.file});
    warn_if_world_readable();
  }
  return load_status_;
}

void KeyManager::poll() {
  const bool kms_needs_reload = kms_.poll();
  // Cleared before load(), which sets it if the store fails: the next poll then retries the file.
  const bool was_stale = stale_.exchange(false);
  // The file may have been rejected because of the state of the store, which has changed since.
  absl::Status status = reload(kms_needs_reload || (!load_status_.ok() && was_stale));
  if (was_stale || stale_ || !keys()->postponed().empty() || keys()->found_plaintext()) {
    const absl::Status refreshed = refresh();
    if (!refreshed.ok()) stale_ = true;  // a KMS plugin may be unreachable
    status.Update(refreshed);
  }
  if (status.ok()) release_vacant_prefixes();
  refused_.set(status.ok() ? 0 : 1);
  base::Lock lock(mutex_);
  if (!status.ok() && status != poll_status_) {
    KEELSON_LOG(deps_.logger, kError,
                "failed to apply the encryption configuration; keeping the previous one",
                {"path", options_.file}, {"error", base::error_text(status)});
  }
  poll_status_ = std::move(status);
}

void KeyManager::start(base::Threads& threads) {
  if (keys()->found_plaintext()) pending_.set(1);
  if (!options_.file.empty()) thread_ = threads.start("keys", [this] { run(); });
}

void KeyManager::run() {
  while (waiter_.sleep(std::min(options_.poll_interval, kms_.time_until_poll()))) poll();
}

void KeyManager::stop() {
  waiter_.stop();
  kms_.shutdown();
  thread_.reset();
}

}  // namespace keelson::crypt
