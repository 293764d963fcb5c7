#include "backends/crypt/keys/key.h"

#include "api/base/bytes.h"
#include "api/base/digest.h"

namespace keelson::crypt {

std::vector<Key*> KeyRing::all() const {
  std::vector<Key*> out;
  for (const std::vector<std::shared_ptr<Key>>& of_provider : keys) {
    for (const std::shared_ptr<Key>& key : of_provider) out.push_back(key.get());
  }
  return out;
}

std::vector<Key*> KeyRing::of(const Protection& protection) const {
  std::vector<Key*> out;
  for (const size_t provider : protection.providers) {
    for (const std::shared_ptr<Key>& key : keys[provider]) out.push_back(key.get());
  }
  return out;
}

Key* KeyRing::first(const Protection& protection) const {
  const std::vector<std::shared_ptr<Key>>& of_provider = keys[protection.providers.front()];
  return of_provider.empty() ? nullptr : of_provider.front().get();
}

bool KeyRing::decides(std::string_view prefix) const {
  const Protection* protection = configuration.of(prefix);
  return protection != nullptr && (protection->prefix == prefix || !of(*protection).empty());
}

InstanceKeys KeyRing::summary() const {
  InstanceKeys out;
  for (const Key* key : all()) out.keys.push_back(key->listed());
  std::string text;
  for (const Protection& protection : configuration.protections) {
    const Key* key = first(protection);
    text += protection.prefix + '\n' + (key == nullptr ? "" : key->id() + key->endpoint()) + '\n';
  }
  out.intent = base::hex_id(base::fnv1a64(text));
  return out;
}

}  // namespace keelson::crypt
