// Keys that protect one prefix, for tests of what is sealed.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backends/storage/crypt/keys/reconcile.h"

namespace keelson::tests {

// One aesgcm key; `letter` is its name, and its secret as often as it takes.
inline crypt::ConfiguredKeys configured_keys_of(const std::string& prefix, char letter) {
  crypt::ConfiguredKeys configured;
  crypt::Provider& provider = configured.configuration.providers.emplace_back();
  provider.kind = crypt::ProviderKind::kAesGcm;
  provider.keys = {{std::string(1, letter), crypt::Secret(std::string(32, letter))}};
  configured.configuration.add_prefix(prefix, {0});
  configured.keys = {{crypt::make_local_kek(provider.kind, provider.keys[0])}};
  return configured;
}

// The same with a seed of its own.
inline std::shared_ptr<const crypt::Keys> keys_of(const std::string& prefix, char letter = 'a') {
  crypt::Keyring keyring;
  return std::make_shared<crypt::Keys>(
      crypt::reconcile(configured_keys_of(prefix, letter), {}, {}, keyring).value());
}

}  // namespace keelson::tests
