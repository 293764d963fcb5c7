#include "backends/storage/crypt/keys/keys.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/base/check.h"
#include "api/kubernetes/keys.h"
#include "backends/storage/crypt/absl_view.h"
#include "backends/storage/crypt/envelope/commands.h"

namespace keelson::crypt {

namespace {

// Whether `path` begins with the directory of a built-in resource or of an API group.
bool begins_with_resource(std::string_view path) {
  const size_t slash = path.find('/');
  if (slash == std::string_view::npos) return false;
  const bool is_api_group = path.substr(0, slash).find('.') != std::string_view::npos;
  return is_api_group || kubernetes::starts_with_built_in(path);
}

// Whether `path` is at most RESOURCE/NAMESPACE/NAME. Any longer one may begin with a further part
// of a prefix, which can be named like a resource or an API group.
bool is_built_in_object(std::string_view path) {
  return kubernetes::starts_with_built_in(path) && std::ranges::count(path, '/') <= 2;
}

}  // namespace

Keys::Keys(const ConfiguredKeys& configured, Keyring keyring, std::vector<WriteRule> rules,
           DekSeeds seeds, std::string postponed)
    : keyring_(std::move(keyring)),
      rules_(std::move(rules)),
      configuration_(configured.configuration),
      rules_digest_(digest_rules(rules_, keyring_.epoch)),
      postponed_(std::move(postponed)),
      seeds_(std::move(seeds)) {
  for (const WriteRule& each : rules_) {
    rule_index_.add_prefix(each.prefix, {});
    KEELSON_CHECK(rule_index_.prefixes.back().prefix == each.prefix, "rules are sorted");
    if (each.seed != SeedId() && !configured.decides(each.prefix)) retained_.push_back(each.prefix);
  }
  rule_index_.all = seed_for("") != SeedId();
  writes_as_configured_ =
      std::ranges::all_of(configuration_.prefixes, [&](const PrefixEntry& each) {
        return (configured.first(each) == nullptr) == (seed_for(each.prefix) == SeedId());
      });
}

Keyring Keys::portable_keyring() const {
  Keyring out = keyring_;
  drop_unused_seeds(rules_, out);
  return out;
}

bool Keys::reencrypted() const {
  const auto in_use = [&](const WrappedSeed& seed) { return writes_with(seed.id); };
  return keyring_.settled == rules_digest_ && std::ranges::all_of(keyring_.seeds, in_use);
}

Secret Keys::secret(SeedId id) const {
  const auto at = seeds_.find(id);
  return at == seeds_.end() ? Secret() : at->second;
}

const WriteRule* Keys::rule_of_prefix(std::string_view key) const {
  const PrefixEntry* entry = rule_index_.find(key);
  if (entry == nullptr) return nullptr;
  return &rules_[static_cast<size_t>(entry - rule_index_.prefixes.data())];
}

// kube-apiserver applies the same file whatever its prefix is, and the store cannot know that
// prefix. So each directory of the key may be where the path of the object begins.
const WriteRule* Keys::rule_under_other_root(std::string_view key) const {
  constexpr int kMaxRootDirectories = 8;
  const std::string& root = keyring_.root.empty() ? configuration_.root : keyring_.root;
  const bool is_own_object = key.starts_with(root) && is_built_in_object(key.substr(root.size()));
  if (root.empty() || is_own_object || !key.starts_with('/')) return nullptr;
  std::string moved;
  size_t slash = 0;
  for (int depth = 0; depth <= kMaxRootDirectories && slash != std::string_view::npos; ++depth) {
    const std::string_view path = key.substr(slash + 1);
    moved.assign(root).append(path.substr(0, kubernetes::kMaxResourcePath));
    const WriteRule* found = rule_of_prefix(moved);
    const bool encrypts = found != nullptr && found->seed != SeedId();
    // The rule for `*.*` has the root as its prefix, which says nothing about this path.
    if (encrypts && (found->prefix.size() > root.size() || begins_with_resource(path)))
      return found;
    slash = key.find('/', slash + 1);
  }
  return nullptr;
}

const WriteRule* Keys::rule(std::string_view key) const {
  if (const WriteRule* found = rule_of_prefix(key)) return found;
  if (!encrypts()) return nullptr;
  const WriteRule* found = rule_under_other_root(key);
  return found != nullptr && configuration_.find(key) == nullptr ? found : nullptr;
}

SeedId Keys::seed_for(std::string_view key) const {
  const WriteRule* found = rule(key);
  return found == nullptr ? SeedId() : found->seed;
}

bool Keys::is_confidential(std::string_view key) const {
  return seed_for(key) != SeedId() || configuration_.lists_key_for(key);
}

SeedId Keys::seed_for_command(std::string_view command) const {
  if (rule_index_.all) return seed_for("");
  SeedId out;
  each_key(command, [&](std::string_view key) {
    out = seed_for(key);
    return out == SeedId();
  });
  return out;
}

bool Keys::writes_with(SeedId seed) const {
  return std::ranges::find(rules_, seed, &WriteRule::seed) != rules_.end();
}

void Keys::encrypt(SeedId seed, const DataContext& context, std::string_view plaintext,
                   std::string& out) const {
  const auto at = seeds_.find(seed);
  KEELSON_CHECK(at != seeds_.end(), "the keyring has the seed of every rule");
  encrypt_envelope(seed, at->second, context, plaintext, out);
}

Keys::DecryptResult Keys::decrypt(const DataContext& context, std::string_view envelope,
                                  std::string& out) const {
  const SeedId id = seed_of(envelope);
  if (id == SeedId()) return DecryptResult::kCorrupt;
  const auto at = seeds_.find(id);
  if (at == seeds_.end()) return DecryptResult::kUnknownSeed;
  return decrypt_envelope(at->second, context, envelope, out) ? DecryptResult::kOk
                                                              : DecryptResult::kCorrupt;
}

std::string Keys::describe(DecryptResult result, std::string_view envelope) {
  if (result == DecryptResult::kCorrupt)
    return "encrypted data is corrupt or was moved from another location";
  return "data is encrypted with DEK seed " + std::to_string(seed_of(envelope).value()) +
         ", which this store does not have";
}

absl::Status Keys::check_plaintext(std::string_view key) const {
  const WriteRule* found = rule_of_prefix(key);
  if (found == nullptr || !found->complete) return absl::OkStatus();
  const PrefixEntry* entry = configuration_.find(key);
  const auto identity = [&](size_t i) {
    return configuration_.providers[i].kind == ProviderKind::kIdentity;
  };
  if (entry != nullptr && std::ranges::any_of(entry->providers, identity)) return absl::OkStatus();
  return absl::DataLossError(
      "a value of " + absl::CEscape(absl_view(key)) +
      " is stored in plaintext although its resource is fully encrypted, so the store was modified "
      "externally or by an earlier release; to accept and encrypt the value, list `identity` "
      "after the resource's keys");
}

absl::Status Keys::admit_plaintext(std::string_view key) const {
  const WriteRule* found = rule(key);
  if (found == nullptr || !found->complete) return absl::OkStatus();
  absl::Status status = check_plaintext(key);
  if (status.ok()) *found_plaintext_ = true;
  return status;
}

absl::Status Keys::admit_plaintext_command(std::string_view command) const {
  absl::Status status;
  if (!encrypts()) return status;
  each_key(command, [&](std::string_view key) {
    status = admit_plaintext(key);
    return status.ok();
  });
  return status;
}

}  // namespace keelson::crypt
