// A KEK that stays in a KMS: the plugin wraps and unwraps DEK seeds without revealing it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "api/base/mutex.h"
#include "backends/storage/crypt/keys/key.h"
#include "backends/storage/crypt/kms/kms_client.h"

namespace keelson::crypt {

// Ordered by precedence: one outage makes the whole load worth waiting for.
enum class KmsFailure : uint8_t {
  kNone,
  kRejected,  // a plugin returned an error or an invalid response
  kOutage,    // a plugin is unreachable or unhealthy
};

// Records how plugins failed while a configuration was loaded. Thread-safe.
class KmsLoad {
 public:
  // Returns `error` as FailedPrecondition (see Kek::wrap). REQUIRES: !error.ok().
  absl::Status record(const absl::Status& error, bool outage);
  KmsFailure failure() const;

 private:
  mutable base::Mutex mutex_;
  KmsFailure failure_ ABSL_GUARDED_BY(mutex_) = KmsFailure::kNone;
};

enum class KmsRole : uint8_t {
  kFirst,      // the first provider of a prefix: not used until Status has succeeded
  kSecondary,  // Status is called only to explain a failure, or to confirm a key ID
  kRestore,    // only Decrypt is called
};

// `key_id` comes from the plugin's Status response; "" if it is not known yet.
std::shared_ptr<Kek> make_kms_kek(KmsClient client, std::string key_id,
                                  std::shared_ptr<KmsLoad> load,
                                  KmsRole role = KmsRole::kSecondary);

}  // namespace keelson::crypt
