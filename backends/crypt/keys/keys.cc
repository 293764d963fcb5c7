#include "backends/crypt/keys/keys.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/base/check.h"
#include "backends/crypt/absl_view.h"
#include "backends/crypt/envelope/commands.h"

namespace keelson::crypt {

Keys::Keys(const KeyRing& ring, SeedBook keyring, std::vector<WriteRule> rules, OpenSeeds seeds,
           std::string postponed)
    : keyring_(std::move(keyring)),
      rules_(std::move(rules)),
      file_(ring.configuration),
      mark_(mark_of(rules_, keyring_.epoch)),
      postponed_(std::move(postponed)),
      seeds_(std::move(seeds)) {
  for (const WriteRule& each : rules_) {
    configuration_.protect(each.prefix, {});
    KEELSON_CHECK(configuration_.protections.back().prefix == each.prefix, "rules are sorted");
    if (each.seed != SeedId() && !ring.decides(each.prefix)) retained_.push_back(each.prefix);
  }
  configuration_.all = writer("") != SeedId();
  follow_file_ = std::ranges::all_of(file_.protections, [&](const Protection& each) {
    return (ring.first(each) == nullptr) == (writer(each.prefix) == SeedId());
  });
}

SeedBook Keys::portable_keyring() const {
  SeedBook out = keyring_;
  drop_unused_seeds(rules_, out);
  return out;
}

bool Keys::settled() const {
  const auto in_use = [&](const WrappedSeed& seed) { return writes_with(seed.id); };
  return keyring_.settled == mark_ && std::ranges::all_of(keyring_.seeds, in_use);
}

Secret Keys::secret(SeedId id) const {
  const auto at = seeds_.find(id);
  return at == seeds_.end() ? Secret() : at->second;
}

const WriteRule* Keys::rule(std::string_view key) const {
  const Protection* protection = configuration_.of(key);
  if (protection == nullptr) return nullptr;
  return &rules_[static_cast<size_t>(protection - configuration_.protections.data())];
}

SeedId Keys::writer(std::string_view key) const {
  const WriteRule* found = rule(key);
  return found == nullptr ? SeedId() : found->seed;
}

SeedId Keys::writer_of_command(std::string_view command) const {
  if (configuration_.all) return writer("");
  SeedId out;
  each_key(command, [&](std::string_view key) {
    out = writer(key);
    return out == SeedId();
  });
  return out;
}

bool Keys::writes_with(SeedId seed) const {
  return std::ranges::find(rules_, seed, &WriteRule::seed) != rules_.end();
}

void Keys::seal(SeedId seed, const Place& place, std::string_view plain, std::string& out) const {
  const auto at = seeds_.find(seed);
  KEELSON_CHECK(at != seeds_.end(), "a writing seed is among the seeds");
  crypt::seal(seed, at->second, place, plain, out);
}

Keys::Opened Keys::open(const Place& place, std::string_view sealed, std::string& out) const {
  const SeedId id = seed_of(sealed);
  if (id == SeedId()) return Opened::kDamaged;
  const auto at = seeds_.find(id);
  if (at == seeds_.end()) return Opened::kUnknown;
  return crypt::open(at->second, place, sealed, out) ? Opened::kOpened : Opened::kDamaged;
}

std::string Keys::why_not(Opened result, std::string_view sealed) {
  if (result == Opened::kDamaged)
    return "sealed data are damaged, or were moved from another place";
  return "data are sealed with the seed " + std::to_string(seed_of(sealed).value()) +
         ", which this store does not have";
}

absl::Status Keys::check_plaintext(std::string_view key) const {
  const WriteRule* found = rule(key);
  if (found == nullptr || !found->complete) return absl::OkStatus();
  const Protection* protection = file_.of(key);
  const auto identity = [&](size_t i) {
    return file_.providers[i].kind == ProviderKind::kIdentity;
  };
  if (protection != nullptr && std::ranges::any_of(protection->providers, identity))
    return absl::OkStatus();
  return absl::DataLossError(
      "a value of " + absl::CEscape(absl_view(key)) +
      " is stored in plaintext although its resource is fully encrypted, so the store was changed "
      "from outside or by an earlier release; to accept and encrypt the value, list `identity` "
      "after the resource's keys");
}

absl::Status Keys::admit_plaintext(std::string_view key) const {
  const WriteRule* found = rule(key);
  if (found == nullptr || !found->complete) return absl::OkStatus();
  absl::Status status = check_plaintext(key);
  if (status.ok()) *found_plaintext_ = true;
  return status;
}

absl::Status Keys::admit_plain_command(std::string_view command) const {
  absl::Status status;
  if (!protect()) return status;
  each_key(command, [&](std::string_view key) {
    status = admit_plaintext(key);
    return status.ok();
  });
  return status;
}

}  // namespace keelson::crypt
