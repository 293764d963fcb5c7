#include "backends/storage/crypt/keys/key.h"

#include "api/base/bytes.h"
#include "api/base/digest.h"

namespace keelson::crypt {
namespace {

constexpr size_t kSeedIdBytes = 8;

}  // namespace

void Kek::pack_seed(SeedId seed_id, const Secret& seed, Wiped& out) {
  out.text.resize(kSeedIdBytes);
  base::store_be64(out.text.data(), seed_id.value());
  out.text += seed.view();
}

Secret Kek::unpack_seed(SeedId seed_id, std::string_view plaintext) {
  if (plaintext.size() <= kSeedIdBytes || base::load_be64(plaintext.data()) != seed_id.value())
    return {};
  return Secret(plaintext.substr(kSeedIdBytes));
}

std::vector<Kek*> ConfiguredKeys::all() const {
  std::vector<Kek*> out;
  for (const std::vector<std::shared_ptr<Kek>>& provider_keks : keys) {
    for (const std::shared_ptr<Kek>& key : provider_keks) out.push_back(key.get());
  }
  return out;
}

std::vector<Kek*> ConfiguredKeys::keks_for(const PrefixEntry& entry) const {
  std::vector<Kek*> out;
  for (const size_t provider : entry.providers) {
    for (const std::shared_ptr<Kek>& key : keys[provider]) out.push_back(key.get());
  }
  return out;
}

Kek* ConfiguredKeys::first(const PrefixEntry& entry) const {
  const std::vector<std::shared_ptr<Kek>>& provider_keks = keys[entry.providers.front()];
  return provider_keks.empty() ? nullptr : provider_keks.front().get();
}

bool ConfiguredKeys::decides(std::string_view prefix) const {
  const PrefixEntry* entry = configuration.find(prefix);
  return entry != nullptr && (entry->prefix == prefix || !keks_for(*entry).empty());
}

InstanceKeys ConfiguredKeys::summary() const {
  InstanceKeys out;
  for (const Kek* key : all()) out.keys.push_back(key->listed());
  std::string text;
  for (const PrefixEntry& entry : configuration.prefixes) {
    const Kek* key = first(entry);
    text += entry.prefix + '\n' + (key == nullptr ? "" : key->id() + key->endpoint()) + '\n';
  }
  out.intent = base::hex_id(base::fnv1a64(text));
  return out;
}

}  // namespace keelson::crypt
