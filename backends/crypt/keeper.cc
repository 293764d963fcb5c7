#include "backends/crypt/keeper.h"

#include <algorithm>
#include <utility>

#include "backends/crypt/configuration.h"
#include "backends/crypt/configuration_warnings.h"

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

std::string read(SeedStore& store, SeedBook& out) {
  return store.update([&](const SeedBook& stored) -> std::string {
    out = stored;
    return "";
  });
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

std::string Keeper::complaint() const {
  base::Lock lock(mutex_);
  return complaint_;
}

std::string Keeper::open(SeedStore& store) {
  store_ = &store;
  if (!options_.file.empty()) {
    std::string wrong;
    do {
      Wiped text;
      wrong = read_text(parts_.files, options_.file, text);
      if (wrong.empty()) {
        if (seen_.empty()) log_configuration_warnings(text.text, parts_.logger);
        seen_ = hash(text.text);
        wrong = load(text.text);
      }
    } while (!wrong.empty() && kms_.wait(wrong));
    warn_of_readers();
    return wrong.empty() ? "" : "encryption configuration " + options_.file + ": " + wrong;
  }
  return store.update([](const SeedBook& book) -> std::string {
    if (book.seeds.empty()) return "";
    return "the stored data are sealed: name the configuration that has the key " +
           book.seeds.back().key + " with --encryption-config";
  });
}

std::string Keeper::open_to_read(SeedStore& store) {
  const std::string wrong = store.update([this](const SeedBook& book) {
    return copy_.update([&](SeedBook& copy) -> std::string {
      copy = book;
      return "";
    });
  });
  return wrong.empty() ? open(copy_) : wrong;
}

std::string Keeper::share(std::shared_ptr<const Keys>& keys, SeedBook& book) {
  base::Lock change_lock(change_mutex_);
  keys = this->keys();
  std::string wrong = read(*store_, book);
  forget_unused(*keys, book.seeds);
  book.settled = keys->mark();
  return wrong;
}

std::string Keeper::hash(std::string_view text) const {
  std::unique_ptr<base::Sha256> sum = parts_.digests.sha256();
  sum->update(text);
  const std::array<char, 32> out = sum->finish();
  return {out.data(), out.size()};
}

// Seeds are stored before a value is sealed with one.
std::string Keeper::load(std::string_view text) {
  Configuration configuration;
  std::string wrong = read_configuration(text, options_.storage_prefix, configuration);
  if (!wrong.empty()) return wrong;
  auto ring = std::make_shared<KeyRing>();
  ring->keys = keys_of(configuration);
  if (wrong = kms_.begin(configuration, ring->keys); !wrong.empty()) return wrong;
  ring->configuration = std::move(configuration);
  base::Lock change_lock(change_mutex_);
  wrong = bring_in(ring, false);
  if (wrong.empty()) kms_.end(ring->configuration);
  return wrong;
}

int64_t Keeper::now_ms() const {
  const base::Duration now = parts_.clock.wall().since_epoch;
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

std::string Keeper::bring_in(std::shared_ptr<const KeyRing> ring, bool renewed) {
  auto keys = std::make_shared<Keys>();
  std::string settled;
  store_->offer(ring->reads());
  const auto lacks = [&](const Key& key) { return store_->lacks(key); };
  std::string wrong = store_->update([&](SeedBook& book) {
    settled = book.settled;
    std::string refusal = renewed ? renew(*ring, now_ms(), lacks, book.seeds) : "";
    return refusal.empty() ? assemble(*ring, now_ms(), lacks, book.seeds, *keys) : refusal;
  });
  if (!wrong.empty()) {
    if (ring_ != nullptr) store_->offer(ring_->reads());
    return wrong;
  }
  ring_ = std::move(ring);
  base::Lock lock(mutex_);
  if (!keys->postponed().empty() && keys->postponed() != keys_->postponed())
    KEELSON_LOG(parts_.logger, kWarn, keys->postponed());
  keys_ = std::move(keys);
  settled_ = std::move(settled);
  pending_.set(keys_->mark() == settled_ ? 0 : 1);
  return "";
}

std::string Keeper::refresh() {
  base::Lock change_lock(change_mutex_);
  return ring_ == nullptr ? "" : bring_in(ring_, false);
}

std::string Keeper::rotate() {
  base::Lock change_lock(change_mutex_);
  return ring_ == nullptr ? "the server has no --encryption-config" : bring_in(ring_, true);
}

std::string Keeper::survey(SeedBook& book, Tally& tally) {
  (void)refresh();  // another process may have sealed with a seed that this one has not met yet
  std::string wrong = read(*store_, book);
  return wrong.empty() ? store_->count(keys(), tally) : wrong;
}

bool Keeper::due() const {
  base::Lock lock(mutex_);
  return keys_->mark() != settled_;
}

void Keeper::settle(const Keys& keys) {
  base::Lock change_lock(change_mutex_);
  const std::string wrong = store_->update([&](SeedBook& book) -> std::string {
    book.settled = keys.mark();
    // Of newer keys the stored data know nothing yet.
    if (this->keys()->mark() == keys.mark()) forget_unused(keys, book.seeds);
    return "";
  });
  if (!wrong.empty()) {
    KEELSON_LOG(parts_.logger, kError, "failed to store which keys are in use", {"error", wrong});
    return;
  }
  KEELSON_LOG(parts_.logger, kInfo, "all stored data are as the encryption configuration says");
  base::Lock lock(mutex_);
  settled_ = keys.mark();
  pending_.set(keys_->mark() == settled_ ? 0 : 1);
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
  Wiped text;
  std::string wrong = read_text(parts_.files, options_.file, text);
  if (wrong.empty()) {
    std::string now = hash(text.text);
    const bool changed = now != seen_;
    if (changed) log_configuration_warnings(text.text, parts_.logger);
    if (changed || again) {
      fault_ = load(text.text);
      seen_ = std::move(now);
      if (fault_.empty() && changed) {
        KEELSON_LOG(parts_.logger, kInfo, "the encryption configuration has changed",
                    {"path", options_.file});
        warn_of_readers();
      }
    }
    wrong = fault_;
    if (stale_.exchange(false) || !keys()->postponed().empty()) {
      const std::string stays = refresh();
      if (!stays.empty()) stale_ = true;  // a KMS plugin may be away
      if (wrong.empty()) wrong = stays;
    }
  }
  refused_.set(wrong.empty() ? 0 : 1);
  base::Lock lock(mutex_);
  if (!wrong.empty() && wrong != complaint_) {
    KEELSON_LOG(parts_.logger, kError,
                "the encryption configuration is at fault; the one before stays in force",
                {"path", options_.file}, {"error", wrong});
  }
  complaint_ = wrong.empty() ? keys_->postponed() : wrong;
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
