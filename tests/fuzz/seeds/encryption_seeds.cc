// Configurations, keyrings, resource names, and values as kube-apiserver encrypts them.
#include "backends/storage/crypt/envelope/ciphers.h"
#include "backends/storage/crypt/keys/keyring_store.h"
#include "tests/fuzz/seeds/seeds.h"

namespace keelson::fuzz {

// The first byte is what fuzz_encryption goes by.
void encryption_seeds(const Sink& sink) {
  const Sink configurations = [&](std::string_view target, const std::string& text) {
    sink(target, "0" + text);
  };
  give_file(configurations, "fuzz_encryption", std::string(KEELSON_SEED_FILES) + "/encryption.txt");

  crypt::Keyring keyring;
  sink("fuzz_encryption", "1" + encode(keyring));
  keyring.seeds.push_back(
      {crypt::SeedId(12), {{"aesgcm/key1/5d0c1a2b", "wrapped"}}, 1'700'000'000'000});
  keyring.settled = "0123456789abcdef";
  sink("fuzz_encryption", "1" + encode(keyring));

  const std::string key(32, 'k'), context = "/registry/secrets/a";
  std::string gcm = "2k8s:enc:aesgcm:v1:key1:", cbc = "2k8s:enc:aescbc:v1:key1:",
              box = "2k8s:enc:secretbox:v1:key1:";
  crypt::seal_gcm(key, context, "a secret", gcm);
  crypt::encrypt_cbc(key, "a secret", cbc);
  crypt::seal_box(key, "a secret", box);
  for (const std::string& value : {gcm, cbc, box}) sink("fuzz_encryption", value);
  sink("fuzz_encryption", std::string("2k8s:enc:kms:v2:vault:\x0a\x01x\x12\x02id", 29));
  for (const char* name : {"secrets", "secret", "*", "*.apps", "wid*ts.example.com",
                           "widgets.example.com", "ingresses.extensions"})
    sink("fuzz_encryption", std::string("3") + name);
}

}  // namespace keelson::fuzz
