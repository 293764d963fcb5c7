#include "backends/crypt/keys/key_manager.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/base/status.h"
#include "backends/crypt/config/configuration.h"
#include "backends/crypt/config/configuration_warnings.h"

namespace keelson::crypt {
namespace {

KeysOfProviders keys_of(const Configuration& configuration) {
  KeysOfProviders out;
  for (const Provider& provider : configuration.providers) {
    std::vector<std::shared_ptr<Key>>& keys = out.emplace_back();
    for (const Provider::Key& key : provider.keys)
      keys.push_back(make_local_key(provider.kind, key));
  }
  return out;
}

std::string retained_warning(const Keys& keys) {
  if (keys.retained().empty()) return "";
  return "the encryption configuration no longer names \"" +
         absl::StrJoin(keys.retained(), "\", \"") +
         "\"; these prefixes stay encrypted until `identity` is listed first for them";
}

// A legacy keyring does not say what is encrypted, so the data are scanned unless the file is the
// one that they were written with. Data that cannot be read are reported by the log's recovery.
std::set<std::string> find_unlisted(const KeyRing& ring, const Keys& previous,
                                    const SeedBook& keyring, SeedStore& store) {
  if (keyring.epoch > 0 || keyring.seeds.empty() ||
      std::ranges::any_of(store.peers(), &InstanceKeys::legacy))
    return {};
  absl::StatusOr<Keys> keys = open_keyring(ring, previous, keyring);
  if (!keys.ok() || keys->settled()) return {};
  Tally tally;
  (void)store.count(std::make_shared<const Keys>(*std::move(keys)), ScanDepth::kWithLog, tally);
  return tally.unlisted;
}

}  // namespace

Keeper::Keeper(KeeperOptions options, KeeperParts parts)
    : options_(std::move(options)),
      parts_(parts),
      refused_(parts.metrics.gauge("keelson_encryption_config_refused",
                                   "Whether the encryption configuration's file is not in force, "
                                   "because it is at fault.")),
      pending_(parts.metrics.gauge("keelson_encryption_pending",
                                   "Whether stored data are yet to be brought to conform to the "
                                   "encryption configuration.")),
      kms_(parts.kms, options_.kms_pause, parts.clock, parts.logger, parts.metrics),
      keys_(std::make_shared<const Keys>()) {}

std::shared_ptr<const Keys> Keeper::keys() const {
  base::Lock lock(mutex_);
  return keys_;
}

std::shared_ptr<const KeyRing> Keeper::ring() const {
  base::Lock lock(mutex_);
  return ring_;
}

std::string Keeper::complaint() const {
  return complaint_with(kms_.outage());
}

std::string Keeper::complaint_with(const std::string& outage) const {
  base::Lock lock(mutex_);
  std::string out = complaint_.empty() ? keys_->postponed() : complaint_;
  for (const std::string& more : {outage, retained_warning(*keys_)}) {
    if (out.find(more) == std::string::npos) out.append(out.empty() ? "" : "; ").append(more);
  }
  return out;
}

std::string Keeper::open(SeedStore& store) {
  store_ = &store;
  if (!options_.file.empty()) {
    std::string wrong;
    do {
      Wiped text;
      wrong = read_text(parts_.files, options_.file, text);
      if (wrong.empty()) {
        wrong = load(text.text, read_only() ? LoadMode::kRestore : LoadMode::kStart);
        base::Lock lock(mutex_);
        if (seen_.empty()) log_configuration_warnings(text.text, parts_.logger);
        seen_ = hash(text.text);
      }
    } while (!wrong.empty() && kms_.wait(wrong));
    warn_of_readers();
    return wrong.empty() ? "" : "encryption configuration " + options_.file + ": " + wrong;
  }
  return store.update([](const SeedBook& book) -> std::string {
    if (book.seeds.empty()) return "";
    return "the stored data are sealed: name the configuration that has the key " +
           book.seeds.back().key() + " with --encryption-config";
  });
}

std::string Keeper::open_to_read(SeedStore& store) {
  const absl::StatusOr<SeedBook> stored = store.read();
  if (!stored.ok()) return base::error_text(stored.status());
  (void)copy_.update([&](SeedBook& copy) -> std::string {
    copy = *stored;
    return "";
  });
  return open(copy_);
}

// The keyring is read again, because another instance may have added or erased copies.
std::string Keeper::share(std::shared_ptr<const Keys>& keys, SeedBook& book) {
  base::Lock change_lock(change_mutex_);
  const absl::Status status = follow(ring());
  keys = this->keys();
  book = keys->portable_keyring();
  return base::error_text(status);
}

std::string Keeper::hash(std::string_view text) const {
  std::unique_ptr<base::Sha256> sum = parts_.digests.sha256();
  sum->update(text);
  const std::array<char, 32> out = sum->finish();
  return {out.data(), out.size()};
}

std::string Keeper::parse(std::string_view text, KeyRing& out) const {
  std::string error = read_configuration(text, options_.storage_prefix, out.configuration);
  if (error.empty()) out.keys = keys_of(out.configuration);
  return error;
}

std::string Keeper::load(std::string_view text, LoadMode mode) {
  auto next = std::make_shared<KeyRing>();
  std::string error = parse(text, *next);
  if (error.empty()) error = kms_.begin(next->configuration, next->keys, mode);
  if (!error.empty()) return error;
  base::Lock change_lock(change_mutex_);
  absl::Status status = mode == LoadMode::kRestore ? follow(next) : apply(next, {.new_file = true});
  // A full disk or a read-only database must not stop a server that can read its data.
  if (absl::IsUnavailable(status) && mode == LoadMode::kStart && follow(next).ok()) {
    const std::shared_ptr<const Keys> stored = keys();
    if (stored->follow_file() && stored->settled()) status = absl::OkStatus();
  }
  if (status.ok()) kms_.end(next->configuration);
  return base::error_text(status);
}

int64_t Keeper::now_ms() const {
  const base::Duration now = parts_.clock.wall().since_epoch;
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

// Seeds are stored before a value is encrypted with one. Unavailable: the store failed.
absl::Status Keeper::apply(const std::shared_ptr<const KeyRing>& next, ReconcileOptions options) {
  const std::shared_ptr<const Keys> previous = keys();
  options.now_ms = now_ms();
  options.reencrypt = reencrypt_ || previous->found_plaintext();
  absl::StatusOr<Keys> result = Keys();
  const std::string error = store_->update([&](SeedBook& keyring) {
    options.peers = store_->peers();
    options.unlisted = find_unlisted(*next, *previous, keyring, *store_);
    result = reconcile(*next, *previous, options, keyring);
    store_->publish(next->summary());
    return base::error_text(result.status());
  });
  if (!result.ok()) return result.status();
  if (!error.empty()) {
    stale_ = true;  // the write may have happened
    return absl::UnavailableError(error);
  }
  install(next, *std::move(result));
  if (options.reencrypt) {
    KEELSON_LOG(parts_.logger, kWarn, "found plaintext in an encrypted resource; encrypting it");
    reencrypt_ = false;
  }
  return absl::OkStatus();
}

absl::Status Keeper::follow(const std::shared_ptr<const KeyRing>& next) {
  const std::shared_ptr<const Keys> previous = keys();
  const absl::StatusOr<SeedBook> keyring = store_->read();
  if (!keyring.ok()) return keyring.status();
  absl::StatusOr<Keys> opened = open_keyring(*next, *previous, *keyring);
  if (!opened.ok()) return opened.status();
  // As in a database that was restored from a backup taken before encryption.
  if (!opened->follow_file() && !opened->same_rules(*previous) && !read_only())
    return absl::FailedPreconditionError("the stored keyring differs from the configuration");
  install(next, *std::move(opened));
  return absl::OkStatus();
}

void Keeper::install(std::shared_ptr<const KeyRing> next, Keys keys) {
  base::Lock lock(mutex_);
  if (!keys.postponed().empty() && keys.postponed() != keys_->postponed())
    KEELSON_LOG(parts_.logger, kWarn, keys.postponed());
  if (!keys.retained().empty() && keys.retained() != keys_->retained() && !read_only())
    KEELSON_LOG(parts_.logger, kWarn, retained_warning(keys));
  if (keys_->found_plaintext()) stale_ = reencrypt_ = true;
  pending_.set(keys.settled() && keys.scrubbed() && keys.follow_file() ? 0 : 1);
  ring_ = std::move(next);
  keys_ = std::make_shared<const Keys>(std::move(keys));
}

std::string Keeper::refresh() {
  if (!configured() || store_ == nullptr || read_only()) return "";
  base::Lock change_lock(change_mutex_);
  const absl::Status status = apply(ring(), {});
  // What other instances write has to be read even if this one cannot update the keyring.
  if (!status.ok()) follow(ring()).IgnoreError();
  return base::error_text(status);
}

std::string Keeper::rotate() {
  if (!configured()) return "the server has no --encryption-config";
  base::Lock change_lock(change_mutex_);
  return base::error_text(apply(ring(), {.rotate = true}));
}

bool Keeper::due() const {
  return !keys()->settled();
}

bool Keeper::amend(const Keys& keys, absl::FunctionRef<void(SeedBook&)> change) {
  base::Lock change_lock(change_mutex_);
  absl::StatusOr<Keys> result;
  bool current = false;
  const std::string error = store_->update([&](SeedBook& keyring) {
    result = open_keyring(*ring(), *this->keys(), keyring);
    current = result.ok() && result->same_rules(keys) && this->keys()->same_rules(keys);
    if (current) {
      change(keyring);
      result = open_keyring(*ring(), *result, keyring);
    }
    return base::error_text(result.status());
  });
  if (!error.empty())
    KEELSON_LOG(parts_.logger, kError, "failed to store which keys are in use", {"error", error});
  if (!error.empty() || !current) {
    stale_ = true;
    return false;
  }
  install(ring(), *std::move(result));
  return true;
}

void Keeper::settle(const Keys& keys) {
  const bool stored = amend(keys, [&](SeedBook& keyring) {
    keyring.settled = keys.mark();
    for (WriteRule& rule : keyring.rules) rule.complete = rule.seed != SeedId();
    // Re-encryption rewrites the store's files, which also removes what was erased before it began.
    keyring.scrubbed = std::max(keyring.scrubbed, keys.keyring().erased);
    const size_t retired = std::erase_if(keyring.seeds, [&](const WrappedSeed& seed) {
      return !keys.secret(seed.id).empty() && !keys.writes_with(seed.id);
    });
    if (retired > 0 && keyring.epoch > 0) ++keyring.erased;
  });
  if (stored)
    KEELSON_LOG(parts_.logger, kInfo, "all stored data are as the encryption configuration says");
}

void Keeper::note_scrubbed(const Keys& keys) {
  (void)amend(keys, [&](SeedBook& keyring) {
    keyring.scrubbed = std::max(keyring.scrubbed, keys.keyring().erased);
  });
}

// Otherwise a name that was misspelt once would keep the store encrypted for ever.
void Keeper::release_vacant_prefixes() {
  const std::shared_ptr<const Keys> now = keys();
  if (now->retained().empty()) occupied_.clear();
  if (now->retained() == occupied_ || !now->postponed().empty()) return;
  Tally tally;
  if (!store_->count(now, ScanDepth::kWithLog, tally).empty()) return;
  ReconcileOptions options;
  occupied_.clear();
  for (const std::string& prefix : now->retained()) {
    if (tally.occupied.contains(prefix)) {
      occupied_.push_back(prefix);
    } else {
      options.vacant.insert(prefix);
    }
  }
  base::Lock change_lock(change_mutex_);
  if (!options.vacant.empty()) apply(ring(), std::move(options)).IgnoreError();  // look() retries
}

void Keeper::warn_of_readers() {
  constexpr uint32_t kOthersRead = 04;
  uint32_t bits = 0;
  if (!parts_.files.permissions(options_.file, bits).ok() || (bits & kOthersRead) == 0) return;
  KEELSON_LOG(parts_.logger, kWarn,
              "every user of this machine can read the keys in the encryption configuration",
              {"path", options_.file});
}

void Keeper::look() {
  const bool again = kms_.look();
  // Cleared before load(), which sets it if the store fails: the next look then retries the file.
  const bool was_stale = stale_.exchange(false);
  Wiped text;
  std::string wrong = read_text(parts_.files, options_.file, text);
  if (wrong.empty()) {
    std::string now = hash(text.text);
    base::Lock seen_lock(mutex_);
    const bool changed = now != seen_;
    seen_lock.unlock();
    if (changed) log_configuration_warnings(text.text, parts_.logger);
    // A file may have been refused for the state of the store, which has changed now.
    if (changed || again || (!fault_.empty() && was_stale)) {
      fault_ = load(text.text, LoadMode::kReload);
      seen_lock.lock();
      seen_ = std::move(now);
      seen_lock.unlock();
      if (fault_.empty() && changed) {
        KEELSON_LOG(parts_.logger, kInfo, "the encryption configuration has changed",
                    {"path", options_.file});
        warn_of_readers();
      }
    }
    wrong = fault_;
  }
  if (was_stale || stale_ || !keys()->postponed().empty() || keys()->found_plaintext()) {
    const std::string stays = refresh();
    if (!stays.empty()) stale_ = true;  // a KMS plugin may be away
    if (wrong.empty()) wrong = stays;
  }
  if (wrong.empty()) release_vacant_prefixes();
  refused_.set(wrong.empty() ? 0 : 1);
  base::Lock lock(mutex_);
  if (!wrong.empty() && wrong != complaint_) {
    KEELSON_LOG(parts_.logger, kError,
                "the encryption configuration is at fault; the one before stays in force",
                {"path", options_.file}, {"error", wrong});
  }
  complaint_ = wrong;
}

void Keeper::start(base::Threads& threads) {
  if (!options_.file.empty()) thread_ = threads.start("keys", [this] { run(); });
}

void Keeper::run() {
  base::Lock lock(mutex_);
  while (!stopping_) {
    const auto stopping = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return stopping_; };
    if (lock.wait_for(wake_, std::min(options_.look, kms_.rest()), stopping)) return;
    lock.unlock();
    look();
    lock.lock();
  }
}

void Keeper::stop() {
  {
    base::Lock lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  kms_.shut();
  thread_.reset();
}

}  // namespace keelson::crypt
