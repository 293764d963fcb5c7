// Follows the KMS plugins of the configuration in force: how they are, which key they encrypt with,
// and for how long values may still be sealed for which they stand.
//
// As kube-apiserver does it, each is asked for its Status once a minute. One that fails is asked
// again after 10 s, one that is not there after 2 s. For 3 minutes after its last good Status a
// plugin counts as there.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/clock.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"
#include "backends/crypt/keys/keys.h"
#include "backends/crypt/kms/kms_client.h"
#include "backends/crypt/kms/kms_key.h"

namespace keelson::crypt {

inline constexpr base::Duration kKmsGrace = std::chrono::minutes(3);

enum class LoadMode : uint8_t {
  kStart,    // an unhealthy plugin fails the load only if a seed needs it
  kReload,   // an unhealthy first provider fails the load
  kRestore,  // a stopped store or a snapshot is read: Decrypt only
};

// The const methods but rest(), and shut(), are for any thread, the rest is for whoever loads keys,
// one at a time.
class KmsWatch {
 public:
  // `line` may be null: no plugin can be called. `pause` lies between two looks for a plugin that
  // is not there. All outlive it.
  KmsWatch(KmsLine* line, base::Duration pause, base::Clock& clock, base::Logger& logger,
           base::Registry& metrics);

  // Begins a load: puts the plugins' keys into their places of `out`, which has one for each
  // provider. Those that would wrap seeds are asked for their Status. "" or why there is none.
  std::string begin(const Configuration& configuration, KeysOfProviders& out, LoadMode mode);
  // Adds the plugins' keys to `ring` as a start would, without affecting the watch. "" or an error.
  std::string make_unwatched_keys(KeyRing& ring) const;
  // The load has succeeded: `configuration` is in force.
  void end(const Configuration& configuration);

  // At a start, when a load has failed with `wrong`: waits, and says that it is worth another try.
  // False at once unless a plugin is absent or unhealthy, and after shut().
  bool wait(const std::string& wrong);

  // Asks the plugins whose time has come. True: the keys are to be loaded again, since a plugin has
  // another key, or the last load failed by one.
  bool look();
  // How long look() has nothing to do.
  base::Duration rest() const;

  // Why no value of `key` may be sealed now, for whoever writes it; "" if one may. Costs nothing
  // where no plugin stands for anything, and a look at the clock while all are well.
  std::string refusal(std::string_view key) const;

  // The error of a first provider whose last Status was bad; "" if there is none.
  std::string outage() const;
  // The same, by calling Status now.
  std::string probe() const;

  // Ends calls and waits under way, and lets later ones fail.
  void shut();

 private:
  // One that is the first provider of something.
  struct Writer {
    KmsClient client;
    size_t place;                          // in Configuration::providers
    std::string key_id;                    // what its seeds are wrapped with
    base::MonotonicTime good, next;        // its last good Status; when it is asked again
    bool failing = false, lapsed = false;  // as the log has it
    std::string error = {};                // of its last Status
  };
  void note(Writer& writer, const KmsFault& fault);
  void put_in_force(std::vector<Writer> writers) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // When a load that failed by a plugin is tried again.
  bool tries_again() const;
  base::MonotonicTime next_try() const;

  KmsLine* const line_;
  const base::Duration pause_;
  base::Clock& clock_;
  base::Logger& logger_;
  base::Gauge& failing_;

  // Of the load under way, or the last one if that has failed.
  std::shared_ptr<KmsLoad> load_;
  std::vector<Writer> loading_;
  base::MonotonicTime tried_;
  base::MonotonicTime told_;  // of the last record about a plugin that a start waits for

  // Until when all writers count as there, since the clock's start; kEver without any.
  static constexpr int64_t kEver = INT64_MAX;
  std::atomic<int64_t> good_until_{kEver};
  mutable base::Mutex mutex_;
  Configuration configuration_ ABSL_GUARDED_BY(mutex_);
  std::vector<Writer> writers_ ABSL_GUARDED_BY(mutex_);
  bool shut_ ABSL_GUARDED_BY(mutex_) = false;
  std::condition_variable wake_;
};

}  // namespace keelson::crypt
