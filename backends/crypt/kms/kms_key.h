// A KMS plugin as a key-encryption key: it wraps seeds without giving its key away.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "api/base/mutex.h"
#include "backends/crypt/keys/key.h"
#include "backends/crypt/kms/kms_client.h"

namespace keelson::crypt {

// Records how plugins failed while a configuration was loaded. Thread-safe.
class KmsLoad {
 public:
  enum class Trouble : uint8_t {
    kNone,
    kAway,  // a plugin is absent or unhealthy: worth another try
    kAnswered,
  };

  // Notes a fault and gives its text.
  std::string note(const KmsFault& fault);
  Trouble trouble() const;

 private:
  mutable base::Mutex mutex_;
  Trouble trouble_ ABSL_GUARDED_BY(mutex_) = Trouble::kNone;
};

enum class KmsRole : uint8_t {
  kFirst,      // the first provider of something: not used before its Status has been good
  kSecondary,  // Status is requested only to explain a failure, or to confirm a key ID
  kRestore,    // nothing but Decrypt is called
};

// `key_id` is what its Status said; "" if that is not known.
std::shared_ptr<Key> make_kms_key(KmsClient client, std::string key_id,
                                  std::shared_ptr<KmsLoad> load,
                                  KmsRole role = KmsRole::kSecondary);

}  // namespace keelson::crypt
