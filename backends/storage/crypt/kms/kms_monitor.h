// Monitors the KMS plugins of the active configuration: their health, their current KEK, and
// whether the resources that they protect may still be written.
//
// Like kube-apiserver, it calls Status once a minute. It retries after 10 s if the plugin returned
// an error, and after 2 s if it was unreachable. Writes are accepted for 3 minutes after the last
// successful call.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/base/clock.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"
#include "backends/storage/crypt/keys/keys.h"
#include "backends/storage/crypt/kms/kms_client.h"
#include "backends/storage/crypt/kms/kms_key.h"

namespace keelson::crypt {

inline constexpr base::Duration kKmsGracePeriod = std::chrono::minutes(3);

enum class LoadMode : uint8_t {
  kStart,    // an unhealthy plugin fails the load only if a seed needs it
  kReload,   // an unhealthy first provider fails the load
  kRestore,  // a stopped store or a snapshot is read: Decrypt only
};

// shutdown() and the const methods, except time_until_poll(), are thread-safe. The other methods
// belong to the one thread that loads the configuration.
class KmsMonitor {
 public:
  // If `connection` is null, no plugin can be called. `retry_interval` applies to an unreachable
  // plugin. The dependencies must outlive the monitor.
  KmsMonitor(KmsConnection* connection, base::Duration retry_interval, base::Clock& clock,
             base::Logger& logger, base::Registry& metrics);

  // Adds the plugins' KEKs to `configured`, and calls Status on each first provider.
  absl::Status begin_load(ConfiguredKeys& configured, LoadMode mode);
  // Adds the plugins' KEKs as a startup would, without affecting the monitor.
  absl::Status add_unmonitored_keks(ConfiguredKeys& configured) const;
  // Called when the load has succeeded and `configuration` is active.
  void commit_load(const Configuration& configuration);

  // Called at startup after a load failed with `error`. If a plugin is unreachable or unhealthy,
  // waits and returns true. Otherwise, and after shutdown(), returns false immediately.
  bool wait_for_retry(const absl::Status& error);

  // Calls Status on the plugins that are due. Returns true if the configuration should be reloaded,
  // because a plugin has rotated its KEK or made the last load fail.
  bool poll();
  base::Duration time_until_poll() const;

  // Unavailable, with a message for the client, if the plugin that protects `key` is past its grace
  // period. Costs an atomic load without plugins, plus a clock read while all are healthy.
  absl::Status check_writable(std::string_view key) const;

  // An error if the last Status call to any first provider failed.
  absl::Status health() const;
  // Like health(), but calls Status now.
  absl::Status probe() const;

  // Cancels calls and waits in progress, and makes later ones fail.
  void shutdown();

 private:
  // A plugin that is the first provider of some prefix.
  struct Plugin {
    KmsClient client;
    size_t index;        // in Configuration::providers
    std::string key_id;  // the KEK that wraps its seeds
    base::MonotonicTime last_healthy, next_poll;
    absl::Status health;  // of the last Status call
    bool logged_failure = false, logged_expiry = false;
  };
  absl::StatusOr<KmsClient> make_client(const Provider& provider) const;
  void record_health(Plugin& plugin, const absl::Status& status);
  void set_plugins(std::vector<Plugin> plugins) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Whether a plugin made the last load fail, and if so, when the load is retried.
  bool retry_pending() const;
  base::MonotonicTime next_retry() const;

  KmsConnection* const connection_;
  const base::Duration retry_interval_;
  base::Clock& clock_;
  base::Logger& logger_;
  base::Gauge& failing_;

  // The load in progress, or the last one if it failed.
  std::shared_ptr<KmsLoad> load_;
  std::vector<Plugin> loading_;
  base::MonotonicTime last_attempt_;
  base::MonotonicTime last_wait_log_;

  // The earliest end of a grace period, in ticks of the monotonic clock; kNever without plugins.
  static constexpr int64_t kNever = INT64_MAX;
  std::atomic<int64_t> grace_deadline_{kNever};
  mutable base::Mutex mutex_;
  Configuration configuration_ ABSL_GUARDED_BY(mutex_);
  std::vector<Plugin> plugins_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::condition_variable wake_;
};

}  // namespace keelson::crypt
