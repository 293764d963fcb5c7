#include "backends/storage/crypt/keys/seed_copies.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/storage/crypt/envelope/ciphers.h"

namespace keelson::crypt {
namespace {

// Kek::family() of the KEK with this ID.
std::string family_of(const std::string& id) {
  constexpr std::string_view kKms = "kms/";
  return id.starts_with(kKms) ? id.substr(0, id.find('/', kKms.size()) + 1) + "*" : id;
}

// Status is called only on first providers, so other plugins' key IDs may be unknown.
bool has_key_id(const ListedKek& key) {
  return key.id + "*" != key.family;
}

bool is_for(const ListedKek& key, const WrappedCopy& copy) {
  return key.family == family_of(copy.key) && key.endpoint == copy.endpoint;
}

bool is_current(const ListedKek& key, const WrappedCopy& copy) {
  return is_for(key, copy) && (!has_key_id(key) || key.id == copy.key);
}

// A plugin may have been renamed, or its socket moved. Only Decrypt can tell.
bool may_unwrap(const ListedKek& key, const WrappedCopy& copy) {
  return key.family == family_of(copy.key) ||
         (!key.endpoint.empty() && key.endpoint == copy.endpoint);
}

bool has_current(const ListedKek& key, const WrappedSeed& seed) {
  return std::ranges::any_of(seed.copies, [&](const auto& copy) { return is_current(key, copy); });
}

bool needs(const InstanceKeys& instance, const WrappedSeed& seed, const WrappedCopy& copy) {
  return std::ranges::any_of(instance.keys, [&](const ListedKek& key) {
    return has_current(key, seed) ? is_current(key, copy) : may_unwrap(key, copy);
  });
}

absl::Status verify_copy(Kek& key, SeedId id, const WrappedCopy& copy, const Secret& expected) {
  KEELSON_ASSIGN_OR_RETURN(const Secret unwrapped, key.unwrap(id, copy));
  if (constant_time_equal(unwrapped.view(), expected.view())) return absl::OkStatus();
  return absl::DataLossError("key " + copy.key +
                             " failed a round-trip check: decryption returned a different seed");
}

// Reuses a copy that was stored under a different name or endpoint, which avoids calling Encrypt.
void relabel(Kek& key, const Secret& secret, WrappedSeed& seed) {
  const ListedKek listed = key.listed();
  if (std::ranges::any_of(seed.copies, [&](const auto& copy) { return is_for(listed, copy); }))
    return;
  const auto found = std::ranges::find_if(seed.copies, [&](const WrappedCopy& copy) {
    return may_unwrap(listed, copy) && verify_copy(key, seed.id, copy, secret).ok();
  });
  if (found == seed.copies.end()) return;
  WrappedCopy copy = *found;
  copy.key.replace(0, family_of(copy.key).size() - 1, listed.family, 0, listed.family.size() - 1);
  copy.endpoint = listed.endpoint;
  seed.copies.insert(found + 1, std::move(copy));
}

}  // namespace

bool owns(const Kek& key, const WrappedCopy& copy) {
  return is_for(key.listed(), copy);
}

absl::StatusOr<Secret> unwrap_any(const ConfiguredKeys& configured, const WrappedSeed& seed) {
  std::vector<Kek*> keys = configured.all();
  std::stable_partition(keys.begin(), keys.end(),
                        [](const Kek* key) { return key->endpoint().empty(); });
  std::string errors;
  for (Kek* key : keys) {
    for (const WrappedCopy& copy : seed.copies) {
      if (!may_unwrap(key->listed(), copy)) continue;
      absl::StatusOr<Secret> secret = key->unwrap(seed.id, copy);
      if (secret.ok()) return secret;
      errors.append(errors.empty() ? "" : "; ").append(base::error_text(secret.status()));
    }
  }
  if (!errors.empty()) return absl::FailedPreconditionError(errors);
  std::string names;
  for (const WrappedCopy& copy : seed.copies)
    names.append(names.empty() ? "" : " or ").append(copy.key);
  return absl::FailedPreconditionError(
      "stored values need the key " + names +
      ", which the encryption configuration does not list: add it after the first key");
}

absl::Status SeedCopies::add(Kek& key, const Secret& secret, WrappedSeed& seed) {
  if (has_current(key.listed(), seed)) return absl::OkStatus();
  if (const auto at = failed_.find(&key); at != failed_.end()) return at->second;
  relabel(key, secret, seed);
  if (has_current(key.listed(), seed)) return absl::OkStatus();
  absl::StatusOr<WrappedCopy> copy = key.wrap(seed.id, secret);
  absl::Status status = copy.ok() ? verify_copy(key, seed.id, *copy, secret) : copy.status();
  if (!status.ok()) return failed_[&key] = status;
  // Encrypt may reveal a new key ID, for which another instance has already stored a copy.
  if (!has_current(key.listed(), seed)) seed.copies.push_back(*std::move(copy));
  return status;
}

absl::Status SeedCopies::promote(Kek& key, WrappedSeed& seed) {
  const auto copy = std::ranges::find_if(
      seed.copies, [&](const WrappedCopy& each) { return is_current(key.listed(), each); });
  // A plugin can change its key ID at any call.
  if (copy == seed.copies.end()) return absl::UnavailableError("its key ID has just changed");
  if (copy == seed.copies.begin()) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(key.unwrap(seed.id, *copy).status());
  std::rotate(seed.copies.begin(), copy, copy + 1);
  return absl::OkStatus();
}

absl::StatusOr<bool> SeedCopies::prune(WrappedSeed& seed) const {
  const InstanceKeys own = configured_.summary();
  WrappedSeed pruned = seed;
  std::erase_if(pruned.copies, [&](const WrappedCopy& copy) {
    const auto needs_it = [&](const InstanceKeys& each) { return needs(each, seed, copy); };
    return !needs_it(own) && std::ranges::none_of(peers_, needs_it);
  });
  if (pruned.copies.size() == seed.copies.size()) return false;
  KEELSON_CHECK(!pruned.copies.empty(), "an accepted configuration lists a key of every seed");
  KEELSON_RETURN_IF_ERROR(unwrap_any(configured_, pruned).status());
  seed = std::move(pruned);
  return true;
}

}  // namespace keelson::crypt
