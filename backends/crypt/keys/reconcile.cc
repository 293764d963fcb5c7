#include "backends/crypt/keys/reconcile.h"

#include <algorithm>
#include <map>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/crypt/keys/seed_copies.h"

namespace keelson::crypt {
namespace {

constexpr size_t kSeedBytes = 32;

SeedId random_id() {
  uint64_t number = 0;
  random_bytes(&number, sizeof number);
  return SeedId(number >> 1 | 1);
}

bool has_copy(const std::vector<Key*>& keys, const WrappedSeed& seed) {
  return std::ranges::any_of(keys, [&](const Key* key) {
    return std::ranges::any_of(seed.copies, [&](const WrappedCopy& copy) {
      return owns(*key, copy) || (copy.endpoint.empty() && key->knows(copy.key));
    });
  });
}

// The rules that earlier releases derive from the file: the newest seed of the first key, or else
// of any listed one.
std::vector<WriteRule> legacy_rules(const KeyRing& ring, const SeedBook& keyring) {
  const auto newest = [&](const std::vector<Key*>& keys) {
    const WrappedSeed* found = nullptr;
    for (const WrappedSeed& seed : keyring.seeds) {
      if (has_copy(keys, seed) && (found == nullptr || seed.made_ms >= found->made_ms))
        found = &seed;
    }
    return found == nullptr ? SeedId() : found->id;
  };
  std::vector<WriteRule> rules;
  for (const Protection& protection : ring.configuration.protections) {
    SeedId seed;
    if (Key* first = ring.first(protection); first != nullptr) {
      seed = newest({first});
      if (seed == SeedId()) seed = newest(ring.of(protection));
    }
    rules.push_back({protection.prefix, seed});
  }
  return rules;
}

class Reconciler {
 public:
  Reconciler(const KeyRing& ring, const ReconcileOptions& options, SeedBook& keyring)
      : ring_(ring), options_(options), keyring_(keyring), copies_(ring, options.peers) {}

  absl::StatusOr<Keys> run(const Keys& previous) {
    absl::Status status = open_seeds(previous);
    if (!status.ok()) return status;
    const auto legacy = std::ranges::find_if(options_.peers, &InstanceKeys::legacy);
    if (keyring_.epoch == 0 && legacy != options_.peers.end()) {
      postpone("the keyring is not changed until the process " + legacy->name +
               ", which runs an earlier release, is upgraded or stopped");
      if (options_.rotate) return absl::FailedPreconditionError(postponed_);
      rules_ = legacy_rules(ring_, keyring_);
    } else {
      status = update();
    }
    for (const SeedId id : unproven_) {
      if (status.ok()) status = unwrap_any(ring_, stored(id)).status();
    }
    if (!status.ok()) return status;
    return Keys(ring_, keyring_, std::move(rules_), std::move(secrets_), std::move(postponed_));
  }

 private:
  // A seed in memory stands in for a listed key that no longer decrypts. That lets an operator
  // replace a lost KMS key while the server runs.
  absl::Status open_seeds(const Keys& previous) {
    for (const WrappedSeed& seed : keyring_.seeds) {
      Secret secret = has_copy(ring_.all(), seed) ? previous.secret(seed.id) : Secret();
      if (secret.empty()) {
        absl::StatusOr<Secret> opened = unwrap_any(ring_, seed);
        if (!opened.ok()) return opened.status();
        secret = *std::move(opened);
      } else if (options_.new_file) {
        unproven_.push_back(seed.id);
      }
      secrets_[seed.id] = std::move(secret);
    }
    return absl::OkStatus();
  }

  absl::Status update() {
    compare_with_peers();
    plan_rules();
    absl::Status status = assign_seeds();
    if (status.ok() && options_.rotate) status = rotate();
    if (!status.ok()) return status;
    for (WrappedSeed& seed : keyring_.seeds) maintain_copies(seed);
    store_rules();
    return status;
  }

  void compare_with_peers() {
    const std::string intent = ring_.summary().intent;
    for (const InstanceKeys& peer : options_.peers) {
      if (peer.intent == intent) continue;
      unanimous_ = false;
      if (peer.legacy) postpone("the process " + peer.name + " runs an earlier release: stop it");
      for (const Protection& protection : ring_.configuration.protections) {
        if (const Key* key = ring_.first(protection); key != nullptr) postpone(missing_at(*key));
      }
      postpone("changes wait for the process " + peer.name +
               ", whose encryption configuration has other resources or first providers");
    }
  }

  // "" if every live instance lists `key`.
  std::string missing_at(const Key& key) const {
    const auto matches = [&](const ListedKey& each) {
      return each.family == key.reads() && each.endpoint == key.endpoint();
    };
    for (const InstanceKeys& peer : options_.peers) {
      if (std::ranges::any_of(peer.keys, matches)) continue;
      return "the key " + key.id() + (key.endpoint().empty() ? "" : " at " + key.endpoint()) +
             " is not used yet: the process " + peer.name +
             " shares the store and does not have it";
    }
    return "";
  }

  // One rule for each prefix of the file or the keyring, with the seed that it has had so far.
  void plan_rules() {
    const bool upgrade = keyring_.epoch == 0 && !keyring_.seeds.empty();
    const std::vector<WriteRule> before = upgrade ? legacy_rules(ring_, keyring_) : keyring_.rules;
    std::map<std::string, SeedId> seeds;
    for (const WriteRule& rule : before) seeds[rule.prefix] = rule.seed;
    for (const Protection& protection : ring_.configuration.protections) {
      const WriteRule* rule = find_rule(before, protection.prefix);
      seeds[protection.prefix] = rule == nullptr ? SeedId() : rule->seed;
    }
    for (const std::string& prefix : options_.unlisted) {
      if (upgrade) seeds.emplace(prefix, keyring_.seeds.back().id);
    }
    for (const auto& [prefix, seed] : seeds) {
      if (first_key(prefix) == nullptr) {
        const bool plain = ring_.decides(prefix) || options_.vacant.contains(prefix);
        rules_.push_back({prefix, plain && unanimous_ ? SeedId() : seed});
      } else if (!unanimous_ || ring_.configuration.of(prefix)->prefix == prefix) {
        rules_.push_back({prefix, seed});
      }
    }
  }

  // A seed follows its resources to their new first key, so that no value is rewritten. Where
  // resources that shared a seed get different first keys, it stays with its primary key.
  absl::Status assign_seeds() {
    for (const bool primary_only : {true, false}) {
      for (const WriteRule& rule : rules_) {
        Key* key = first_key(rule.prefix);
        if (key == nullptr || rule.seed == SeedId()) continue;
        if (!primary_only || key->knows(stored(rule.seed).key())) owners_.emplace(rule.seed, key);
      }
    }
    for (WriteRule& rule : rules_) {
      Key* key = first_key(rule.prefix);
      if (key == nullptr) continue;
      const auto is_own = [&](const auto& each) { return each.second->reads() == key->reads(); };
      if (rule.seed != SeedId() && (!unanimous_ || is_own(*owners_.find(rule.seed)))) continue;
      if (const auto own = std::ranges::find_if(owners_, is_own); own != owners_.end()) {
        rule.seed = own->first;
      } else if (missing_at(*key).empty()) {
        if (absl::Status status = create_seed(*key, rule.seed); !status.ok()) return status;
      }
    }
    return absl::OkStatus();
  }

  absl::Status rotate() {
    std::map<SeedId, SeedId> successors;
    for (const WriteRule& rule : rules_) {
      if (rule.seed == SeedId() || successors.contains(rule.seed)) continue;
      Key* key = primary_key(stored(rule.seed));
      if (key == nullptr) continue;
      absl::Status status = base::to_status(missing_at(*key));
      if (status.ok()) status = create_seed(*key, successors[rule.seed]);
      if (!status.ok()) return status;
    }
    for (WriteRule& rule : rules_) {
      if (successors.contains(rule.seed)) rule.seed = successors[rule.seed];
    }
    if (!successors.empty()) return absl::OkStatus();
    postpone("the encryption configuration protects nothing");
    return absl::FailedPreconditionError(postponed_);
  }

  absl::Status create_seed(Key& key, SeedId& out) {
    WrappedSeed seed{random_id(), {}, options_.now_ms};
    Secret secret = Secret::random(kSeedBytes);
    if (absl::Status status = copies_.add(key, secret, seed); !status.ok()) return status;
    out = seed.id;
    owners_[out] = &key;
    secrets_[out] = std::move(secret);
    keyring_.seeds.push_back(std::move(seed));
    return absl::OkStatus();
  }

  // The file's entries that write with `seed`; for one that none writes with, those that open it.
  std::vector<const Protection*> users_of(const WrappedSeed& seed) const {
    std::vector<const Protection*> writers, readers;
    for (const Protection& protection : ring_.configuration.protections) {
      if (find_rule(rules_, protection.prefix)->seed == seed.id) writers.push_back(&protection);
    }
    if (!writers.empty()) return writers;
    for (const Protection& protection : ring_.configuration.protections) {
      if (has_copy(ring_.of(protection), seed)) readers.push_back(&protection);
    }
    return readers;
  }

  // nullptr if `identity` is first wherever the seed is used.
  Key* primary_key(const WrappedSeed& seed) const {
    if (const auto owner = owners_.find(seed.id); owner != owners_.end()) return owner->second;
    Key* found = nullptr;
    for (const Protection* protection : users_of(seed)) {
      Key* key = ring_.first(*protection);
      if (key != nullptr && (found == nullptr || key->knows(seed.key()))) found = key;
    }
    return found;
  }

  // A key that fails here costs nothing that is stored, so the update continues without it.
  void maintain_copies(WrappedSeed& seed) {
    const Key* primary = unanimous_ ? primary_key(seed) : nullptr;
    std::set<const Key*> done;
    for (const Protection* protection : users_of(seed)) {
      for (Key* key : ring_.of(*protection)) {
        if (!done.insert(key).second) continue;
        absl::Status status = copies_.add(*key, secrets_[seed.id], seed);
        if (status.ok() && key == primary) status = SeedCopies::promote(*key, seed);
        if (!status.ok())
          postpone("the key " + key->id() + " is not used yet: " + base::error_text(status));
      }
    }
    const absl::StatusOr<bool> erased = copies_.prune(seed);
    if (!erased.ok()) {
      postpone("a removed key is still needed: " + base::error_text(erased.status()));
    } else if (*erased) {
      ++keyring_.erased;
    }
  }

  void store_rules() {
    // A legacy instance that was paused during the upgrade cannot append, but it still writes
    // checkpoints by its own rules. Every row is checked again once it has stopped.
    const bool trusted = std::ranges::none_of(options_.peers, &InstanceKeys::legacy);
    std::vector<WriteRule> rules;
    for (WriteRule& rule : rules_) {
      const WriteRule* outer = find_rule(rules, rule.prefix);
      if (rule.seed == SeedId() && (outer == nullptr || outer->seed == SeedId())) continue;
      const WriteRule* before = find_rule(keyring_.rules, rule.prefix);
      rule.complete = trusted && rule.seed != SeedId() && before != nullptr && before->complete;
      rules.push_back(std::move(rule));
    }
    // A rule that absorbs a longer prefix inherits the plaintext below it.
    for (const WriteRule& before : keyring_.rules) {
      const WriteRule* now = before.complete ? nullptr : find_rule(rules, before.prefix);
      if (now != nullptr) rules[static_cast<size_t>(now - rules.data())].complete = false;
    }
    rules_ = std::move(rules);
    // Earlier releases could leave plaintext behind and still mark the keyring as settled.
    const bool distrusted = (keyring_.epoch == 0 || options_.reencrypt) && !keyring_.seeds.empty();
    if (rules_ == keyring_.rules && !distrusted) return;
    keyring_.rules = rules_;
    keyring_.settled = kUnsettled;
    ++keyring_.epoch;
  }

  Key* first_key(std::string_view prefix) const {
    const Protection* protection = ring_.configuration.of(prefix);
    return protection == nullptr ? nullptr : ring_.first(*protection);
  }

  const WrappedSeed& stored(SeedId id) const {
    const auto at = std::ranges::find(keyring_.seeds, id, &WrappedSeed::id);
    KEELSON_CHECK(at != keyring_.seeds.end(), "a rule names a seed of its keyring");
    return *at;
  }

  void postpone(std::string reason) {
    if (postponed_.empty()) postponed_ = std::move(reason);
  }

  const KeyRing& ring_;
  const ReconcileOptions& options_;
  SeedBook& keyring_;
  SeedCopies copies_;
  OpenSeeds secrets_;
  std::vector<SeedId> unproven_;  // taken from memory; the new file has yet to decrypt them
  std::vector<WriteRule> rules_;
  std::map<SeedId, Key*> owners_;  // the first key of the resources that write with a seed
  bool unanimous_ = true;
  std::string postponed_;
};

}  // namespace

absl::StatusOr<Keys> reconcile(const KeyRing& ring, const Keys& previous,
                               const ReconcileOptions& options, SeedBook& keyring) {
  return Reconciler(ring, options, keyring).run(previous);
}

absl::StatusOr<Keys> open_keyring(const KeyRing& ring, const Keys& previous,
                                  const SeedBook& keyring) {
  OpenSeeds secrets;
  for (const WrappedSeed& seed : keyring.seeds) {
    absl::StatusOr<Secret> secret = previous.secret(seed.id);
    if (secret->empty()) secret = unwrap_any(ring, seed);
    if (!secret.ok()) return secret.status();
    secrets[seed.id] = *std::move(secret);
  }
  return Keys(ring, keyring, keyring.epoch == 0 ? legacy_rules(ring, keyring) : keyring.rules,
              std::move(secrets), previous.postponed());
}

}  // namespace keelson::crypt
