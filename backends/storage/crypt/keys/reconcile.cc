#include "backends/storage/crypt/keys/reconcile.h"

#include <algorithm>
#include <map>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/storage/crypt/keys/seed_copies.h"

namespace keelson::crypt {
namespace {

constexpr size_t kSeedBytes = 32;

SeedId random_id() {
  uint64_t number = 0;
  random_bytes(&number, sizeof number);
  return SeedId(number >> 1 | 1);
}

bool has_copy(const std::vector<Kek*>& keys, const WrappedSeed& seed) {
  return std::ranges::any_of(keys, [&](const Kek* key) {
    return std::ranges::any_of(seed.copies, [&](const WrappedCopy& copy) {
      return owns(*key, copy) || (copy.endpoint.empty() && key->matches(copy.key));
    });
  });
}

// The rules that earlier releases derive from the file: the newest seed of the first KEK, or else
// of any listed KEK.
std::vector<WriteRule> legacy_rules(const ConfiguredKeys& configured, const Keyring& keyring) {
  const auto newest = [&](const std::vector<Kek*>& keys) {
    const WrappedSeed* found = nullptr;
    for (const WrappedSeed& seed : keyring.seeds) {
      if (has_copy(keys, seed) && (found == nullptr || seed.created_ms >= found->created_ms))
        found = &seed;
    }
    return found == nullptr ? SeedId() : found->id;
  };
  std::vector<WriteRule> rules;
  for (const PrefixEntry& entry : configured.configuration.prefixes) {
    SeedId seed;
    if (Kek* first = configured.first(entry); first != nullptr) {
      seed = newest({first});
      if (seed == SeedId()) seed = newest(configured.keks_for(entry));
    }
    rules.push_back({entry.prefix, seed});
  }
  return rules;
}

class Reconciler {
 public:
  Reconciler(const ConfiguredKeys& configured, const ReconcileOptions& options, Keyring& keyring)
      : configured_(configured),
        options_(options),
        keyring_(keyring),
        copies_(configured, options.peers) {}

  absl::StatusOr<Keys> run(const Keys& previous) {
    KEELSON_RETURN_IF_ERROR(unwrap_seeds(previous));
    KEELSON_RETURN_IF_ERROR(update());
    for (const SeedId id : unverified_) {
      KEELSON_RETURN_IF_ERROR(unwrap_any(configured_, stored(id)).status());
    }
    return Keys(configured_, keyring_, std::move(rules_), std::move(secrets_),
                std::move(postponed_));
  }

 private:
  // A seed in memory is used even if its listed KEK no longer decrypts it. This lets an operator
  // replace a lost KMS key while the server runs.
  absl::Status unwrap_seeds(const Keys& previous) {
    for (const WrappedSeed& seed : keyring_.seeds) {
      Secret secret = has_copy(configured_.all(), seed) ? previous.secret(seed.id) : Secret();
      if (secret.empty()) {
        KEELSON_ASSIGN_OR_RETURN(secret, unwrap_any(configured_, seed));
      } else if (options_.new_file) {
        unverified_.push_back(seed.id);
      }
      secrets_[seed.id] = std::move(secret);
    }
    return absl::OkStatus();
  }

  absl::Status update() {
    compare_with_peers();
    plan_rules();
    KEELSON_RETURN_IF_ERROR(assign_seeds());
    if (options_.rotate) KEELSON_RETURN_IF_ERROR(rotate());
    for (WrappedSeed& seed : keyring_.seeds) maintain_copies(seed);
    store_rules();
    return absl::OkStatus();
  }

  void compare_with_peers() {
    const std::string intent = configured_.summary().intent;
    for (const InstanceKeys& peer : options_.peers) {
      if (peer.intent == intent) continue;
      unanimous_ = false;
      for (const PrefixEntry& entry : configured_.configuration.prefixes) {
        if (const Kek* key = configured_.first(entry); key != nullptr)
          postpone(base::error_text(check_peers_have(*key)));
      }
      postpone("keyring changes are waiting for instance " + peer.name +
               ", whose encryption configuration has different resources or first providers");
    }
  }

  // Fails unless every live instance lists `key`.
  absl::Status check_peers_have(const Kek& key) const {
    const auto matches = [&](const ListedKek& each) {
      return each.family == key.family() && each.endpoint == key.endpoint();
    };
    for (const InstanceKeys& peer : options_.peers) {
      if (std::ranges::any_of(peer.keys, matches)) continue;
      return absl::FailedPreconditionError(
          "key " + key.id() + (key.endpoint().empty() ? "" : " at " + key.endpoint()) +
          " is not used yet: instance " + peer.name + " shares the store and does not have it");
    }
    return absl::OkStatus();
  }

  // Creates one rule for each prefix of the file or the keyring, with its current seed.
  void plan_rules() {
    const bool upgrade = keyring_.epoch == 0 && !keyring_.seeds.empty();
    const std::vector<WriteRule> before =
        upgrade ? legacy_rules(configured_, keyring_) : keyring_.rules;
    std::map<std::string, SeedId> seeds;
    for (const WriteRule& rule : before) seeds[rule.prefix] = rule.seed;
    for (const PrefixEntry& entry : configured_.configuration.prefixes) {
      const WriteRule* rule = find_rule(before, entry.prefix);
      seeds[entry.prefix] = rule == nullptr ? SeedId() : rule->seed;
    }
    for (const std::string& prefix : options_.unlisted) {
      if (upgrade) seeds.emplace(prefix, keyring_.seeds.back().id);
    }
    for (const auto& [prefix, seed] : seeds) {
      if (first_kek(prefix) == nullptr) {
        const bool plaintext = configured_.decides(prefix) || options_.vacant.contains(prefix);
        rules_.push_back({prefix, plaintext && unanimous_ ? SeedId() : seed});
      } else if (!unanimous_ || configured_.configuration.find(prefix)->prefix == prefix) {
        rules_.push_back({prefix, seed});
      }
    }
  }

  // A seed moves with its resources to their new first KEK, so that no value is rewritten. If
  // resources that shared a seed get different first KEKs, the seed stays with its primary KEK.
  absl::Status assign_seeds() {
    for (const bool primary_only : {true, false}) {
      for (const WriteRule& rule : rules_) {
        Kek* key = first_kek(rule.prefix);
        if (key == nullptr || rule.seed == SeedId()) continue;
        if (!primary_only || key->matches(stored(rule.seed).key())) owners_.emplace(rule.seed, key);
      }
    }
    for (WriteRule& rule : rules_) {
      Kek* key = first_kek(rule.prefix);
      if (key == nullptr) continue;
      const auto is_own = [&](const auto& each) { return each.second->family() == key->family(); };
      if (rule.seed != SeedId() && (!unanimous_ || is_own(*owners_.find(rule.seed)))) continue;
      if (const auto own = std::ranges::find_if(owners_, is_own); own != owners_.end()) {
        rule.seed = own->first;
      } else if (check_peers_have(*key).ok()) {
        KEELSON_RETURN_IF_ERROR(create_seed(*key, rule.seed));
      }
    }
    return absl::OkStatus();
  }

  absl::Status rotate() {
    std::map<SeedId, SeedId> successors;
    for (const WriteRule& rule : rules_) {
      if (rule.seed == SeedId() || successors.contains(rule.seed)) continue;
      Kek* key = primary_kek(stored(rule.seed));
      if (key == nullptr) continue;
      KEELSON_RETURN_IF_ERROR(check_peers_have(*key));
      KEELSON_RETURN_IF_ERROR(create_seed(*key, successors[rule.seed]));
    }
    for (WriteRule& rule : rules_) {
      if (successors.contains(rule.seed)) rule.seed = successors[rule.seed];
    }
    if (!successors.empty()) return absl::OkStatus();
    postpone("nothing to rotate: the encryption configuration encrypts no resources");
    return absl::FailedPreconditionError(postponed_);
  }

  absl::Status create_seed(Kek& key, SeedId& out) {
    WrappedSeed seed{random_id(), {}, options_.now_ms};
    Secret secret = Secret::random(kSeedBytes);
    KEELSON_RETURN_IF_ERROR(copies_.add(key, secret, seed));
    out = seed.id;
    owners_[out] = &key;
    secrets_[out] = std::move(secret);
    keyring_.seeds.push_back(std::move(seed));
    return absl::OkStatus();
  }

  // The entries that encrypt with `seed`; if there are none, those whose KEKs can unwrap it.
  std::vector<const PrefixEntry*> users_of(const WrappedSeed& seed) const {
    std::vector<const PrefixEntry*> writers, readers;
    for (const PrefixEntry& entry : configured_.configuration.prefixes) {
      if (find_rule(rules_, entry.prefix)->seed == seed.id) writers.push_back(&entry);
    }
    if (!writers.empty()) return writers;
    for (const PrefixEntry& entry : configured_.configuration.prefixes) {
      if (has_copy(configured_.keks_for(entry), seed)) readers.push_back(&entry);
    }
    return readers;
  }

  // nullptr if `identity` is first wherever the seed is used.
  Kek* primary_kek(const WrappedSeed& seed) const {
    if (const auto owner = owners_.find(seed.id); owner != owners_.end()) return owner->second;
    Kek* found = nullptr;
    for (const PrefixEntry* entry : users_of(seed)) {
      Kek* key = configured_.first(*entry);
      if (key != nullptr && (found == nullptr || key->matches(seed.key()))) found = key;
    }
    return found;
  }

  // A KEK that fails here endangers no stored data, so the update continues without it.
  void maintain_copies(WrappedSeed& seed) {
    const Kek* primary = unanimous_ ? primary_kek(seed) : nullptr;
    std::set<const Kek*> done;
    for (const PrefixEntry* entry : users_of(seed)) {
      for (Kek* key : configured_.keks_for(*entry)) {
        if (!done.insert(key).second) continue;
        absl::Status status = copies_.add(*key, secrets_[seed.id], seed);
        if (status.ok() && key == primary) status = SeedCopies::promote(*key, seed);
        if (!status.ok())
          postpone("key " + key->id() + " is not used yet: " + base::error_text(status));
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
    std::vector<WriteRule> rules;
    for (WriteRule& rule : rules_) {
      const WriteRule* outer = find_rule(rules, rule.prefix);
      if (rule.seed == SeedId() && (outer == nullptr || outer->seed == SeedId())) continue;
      const WriteRule* before = find_rule(keyring_.rules, rule.prefix);
      rule.complete = rule.seed != SeedId() && before != nullptr && before->complete;
      rules.push_back(std::move(rule));
    }
    // A rule that absorbs a longer prefix inherits the plaintext below it.
    for (const WriteRule& before : keyring_.rules) {
      const WriteRule* now = before.complete ? nullptr : find_rule(rules, before.prefix);
      if (now != nullptr) rules[static_cast<size_t>(now - rules.data())].complete = false;
    }
    rules_ = std::move(rules);
    // Instances with different prefixes would otherwise replace it in turn.
    if (unanimous_) keyring_.root = rules_.empty() ? "" : configured_.configuration.root;
    // Earlier releases could leave plaintext behind and still mark the keyring as settled.
    const bool distrusted = (keyring_.epoch == 0 || options_.reencrypt) && !keyring_.seeds.empty();
    if (rules_ == keyring_.rules && !distrusted) return;
    keyring_.rules = rules_;
    keyring_.settled = kReencryptionPending;
    ++keyring_.epoch;
  }

  Kek* first_kek(std::string_view prefix) const {
    const PrefixEntry* entry = configured_.configuration.find(prefix);
    return entry == nullptr ? nullptr : configured_.first(*entry);
  }

  const WrappedSeed& stored(SeedId id) const {
    const auto at = std::ranges::find(keyring_.seeds, id, &WrappedSeed::id);
    KEELSON_CHECK(at != keyring_.seeds.end(), "a rule names a seed of its keyring");
    return *at;
  }

  void postpone(std::string reason) {
    if (postponed_.empty()) postponed_ = std::move(reason);
  }

  const ConfiguredKeys& configured_;
  const ReconcileOptions& options_;
  Keyring& keyring_;
  SeedCopies copies_;
  DekSeeds secrets_;
  std::vector<SeedId> unverified_;  // taken from memory; the new file has yet to decrypt them
  std::vector<WriteRule> rules_;
  std::map<SeedId, Kek*> owners_;  // the first KEK of the resources that use each seed
  bool unanimous_ = true;
  std::string postponed_;
};

}  // namespace

absl::StatusOr<Keys> reconcile(const ConfiguredKeys& configured, const Keys& previous,
                               const ReconcileOptions& options, Keyring& keyring) {
  return Reconciler(configured, options, keyring).run(previous);
}

absl::StatusOr<Keys> unwrap_keyring(const ConfiguredKeys& configured, const Keys& previous,
                                    const Keyring& keyring) {
  DekSeeds secrets;
  for (const WrappedSeed& seed : keyring.seeds) {
    absl::StatusOr<Secret> secret = previous.secret(seed.id);
    if (secret->empty()) secret = unwrap_any(configured, seed);
    if (!secret.ok()) return secret.status();
    secrets[seed.id] = *std::move(secret);
  }
  return Keys(configured, keyring,
              keyring.epoch == 0 ? legacy_rules(configured, keyring) : keyring.rules,
              std::move(secrets), previous.postponed());
}

}  // namespace keelson::crypt
