#include "backends/storage/crypt/kms/kms_monitor.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"

namespace keelson::crypt {
namespace {

constexpr base::Duration kHealthyInterval = std::chrono::minutes(1);
constexpr base::Duration kUnhealthyInterval = std::chrono::seconds(10);
constexpr base::Duration kWaitLogInterval = std::chrono::seconds(10);

bool is_first_provider(const Configuration& configuration, size_t index) {
  return std::any_of(configuration.prefixes.begin(), configuration.prefixes.end(),
                     [&](const PrefixEntry& each) { return each.providers.front() == index; });
}

KmsRole role_of(const Configuration& configuration, size_t index) {
  return is_first_provider(configuration, index) ? KmsRole::kFirst : KmsRole::kSecondary;
}

}  // namespace

KmsMonitor::KmsMonitor(KmsConnection* connection, base::Duration retry_interval, base::Clock& clock,
                       base::Logger& logger, base::Registry& metrics)
    : connection_(connection),
      retry_interval_(retry_interval),
      clock_(clock),
      logger_(logger),
      failing_(metrics.gauge("keelson_encryption_kms_failing",
                             "Number of first-provider KMS plugins whose last Status call failed.",
                             {}, {base::Vital::kFailingKmsPlugins})) {}

absl::StatusOr<KmsClient> KmsMonitor::make_client(const Provider& provider) const {
  if (connection_ != nullptr) return KmsClient(provider, *connection_);
  return absl::FailedPreconditionError("cannot call KMS plugin " + provider.name +
                                       ": this process has no KMS support");
}

absl::Status KmsMonitor::begin_load(ConfiguredKeys& configured, LoadMode mode) {
  load_ = std::make_shared<KmsLoad>();
  loading_.clear();
  last_attempt_ = clock_.now();
  const Configuration& configuration = configured.configuration;
  for (size_t index = 0; index < configuration.providers.size(); ++index) {
    const Provider& provider = configuration.providers[index];
    if (provider.kind != ProviderKind::kKms) continue;
    KEELSON_ASSIGN_OR_RETURN(const KmsClient client, make_client(provider));
    std::string key_id;
    const KmsRole role =
        mode == LoadMode::kRestore ? KmsRole::kRestore : role_of(configuration, index);
    if (role == KmsRole::kFirst) {
      const absl::StatusOr<std::string> current = client.current_key_id();
      const bool outage = is_kms_outage(current.status());
      if (!current.ok() && (mode == LoadMode::kReload || !outage))
        return load_->record(current.status(), outage);
      key_id = current.value_or("");
      const base::MonotonicTime now = clock_.now();
      const base::MonotonicTime next_poll =
          now + (current.ok() ? kHealthyInterval : retry_interval_);
      loading_.push_back({client, index, key_id, now, next_poll, current.status()});
    }
    configured.keys[index] = {make_kms_kek(client, std::move(key_id), load_, role)};
  }
  return absl::OkStatus();
}

absl::Status KmsMonitor::add_unmonitored_keks(ConfiguredKeys& configured) const {
  for (size_t index = 0; index < configured.keys.size(); ++index) {
    const Provider& provider = configured.configuration.providers[index];
    if (provider.kind != ProviderKind::kKms) continue;
    KEELSON_ASSIGN_OR_RETURN(KmsClient client, make_client(provider));
    configured.keys[index] = {make_kms_kek(std::move(client), "", std::make_shared<KmsLoad>(),
                                           role_of(configured.configuration, index))};
  }
  return absl::OkStatus();
}

absl::Status KmsMonitor::health() const {
  base::Lock lock(mutex_);
  for (const Plugin& plugin : plugins_) KEELSON_RETURN_IF_ERROR(plugin.health);
  return absl::OkStatus();
}

absl::Status KmsMonitor::probe() const {
  base::Lock lock(mutex_);
  const std::vector<Plugin> plugins = plugins_;
  lock.unlock();
  for (const Plugin& plugin : plugins)
    KEELSON_RETURN_IF_ERROR(plugin.client.current_key_id().status());
  return absl::OkStatus();
}

void KmsMonitor::commit_load(const Configuration& configuration) {
  load_.reset();
  base::Lock lock(mutex_);
  for (const Plugin& now : loading_) {
    for (const Plugin& before : plugins_) {
      const std::string& name = now.client.plugin().name;
      if (before.client.plugin().name != name || before.key_id == now.key_id ||
          before.key_id.empty())
        continue;
      KEELSON_LOG(logger_, kInfo, "KMS plugin rotated its key; DEK seeds now use the new key",
                  {"plugin", name}, {"key", now.key_id});
    }
  }
  configuration_ = configuration;
  set_plugins(std::exchange(loading_, {}));
}

void KmsMonitor::set_plugins(std::vector<Plugin> plugins) {
  plugins_ = std::move(plugins);
  int64_t deadline = kNever, failing = 0;
  for (const Plugin& plugin : plugins_) {
    deadline = std::min(deadline, (plugin.last_healthy + kKmsGracePeriod).since_start.count());
    failing += plugin.health.ok() ? 0 : 1;
  }
  grace_deadline_ = deadline;
  failing_.set(failing);
}

bool KmsMonitor::wait_for_retry(const absl::Status& error) {
  const std::shared_ptr<KmsLoad> load = std::exchange(load_, nullptr);
  if (load == nullptr || load->failure() != KmsFailure::kOutage) return false;
  const base::MonotonicTime now = clock_.now();
  if (last_wait_log_ == base::MonotonicTime() || now - last_wait_log_ >= kWaitLogInterval) {
    KEELSON_LOG(logger_, kWarn, "waiting for KMS plugin before starting",
                {"error", base::error_text(error)},
                {"advice", "start the plugin, and check its socket and the key service"});
    last_wait_log_ = now;
  }
  base::Lock lock(mutex_);
  const auto stopped = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return stopped_; };
  return !lock.wait_for(wake_, retry_interval_, stopped);
}

bool KmsMonitor::poll() {
  std::vector<Plugin> plugins;
  {
    base::Lock lock(mutex_);
    plugins = plugins_;
  }
  bool reload = retry_pending() && clock_.now() >= next_retry();
  if (reload) last_attempt_ = clock_.now();  // even if the reload fails before begin_load()
  for (Plugin& plugin : plugins) {
    if (clock_.now() < plugin.next_poll) continue;
    const absl::StatusOr<std::string> key_id = plugin.client.current_key_id();
    record_health(plugin, key_id.status());
    reload = reload || (key_id.ok() && *key_id != plugin.key_id);
  }
  base::Lock lock(mutex_);
  set_plugins(std::move(plugins));
  return reload;
}

void KmsMonitor::record_health(Plugin& plugin, const absl::Status& status) {
  const base::MonotonicTime now = clock_.now();
  const std::string& name = plugin.client.plugin().name;
  plugin.health = status;
  if (status.ok()) {
    if (plugin.logged_failure) {
      KEELSON_LOG(logger_, kInfo, "KMS plugin is healthy again", {"plugin", name});
    }
    plugin.last_healthy = now;
    plugin.next_poll = now + kHealthyInterval;
    plugin.logged_failure = plugin.logged_expiry = false;
    return;
  }
  plugin.next_poll = now + (absl::IsUnavailable(status) ? retry_interval_ : kUnhealthyInterval);
  {
    base::Lock lock(mutex_);
    if (stopped_) return;
  }
  if (!std::exchange(plugin.logged_failure, true)) {
    KEELSON_LOG(
        logger_, kWarn, "KMS plugin unhealthy; encrypted writes will be rejected in 3 minutes",
        {"plugin", name}, {"error", base::error_text(status)},
        {"advice", "fix the plugin; do not restart this server, which may not start without it"});
  }
  if (now >= plugin.last_healthy + kKmsGracePeriod && !std::exchange(plugin.logged_expiry, true)) {
    KEELSON_LOG(
        logger_, kError,
        "KMS plugin unhealthy for 3 minutes; rejecting writes to its resources "
        "until it recovers",
        {"plugin", name}, {"error", base::error_text(status)},
        {"advice", "fix the plugin; do not restart this server, which may not start without it"});
  }
}

bool KmsMonitor::retry_pending() const {
  return load_ != nullptr && load_->failure() != KmsFailure::kNone;
}

base::MonotonicTime KmsMonitor::next_retry() const {
  return last_attempt_ +
         (load_->failure() == KmsFailure::kOutage ? retry_interval_ : kUnhealthyInterval);
}

base::Duration KmsMonitor::time_until_poll() const {
  base::Duration out = base::Duration::max();
  const base::MonotonicTime now = clock_.now();
  if (retry_pending()) out = next_retry() - now;
  base::Lock lock(mutex_);
  for (const Plugin& plugin : plugins_) out = std::min(out, plugin.next_poll - now);
  return std::max(out, base::Duration(0));
}

absl::Status KmsMonitor::check_writable(std::string_view key) const {
  const int64_t deadline = grace_deadline_.load(std::memory_order_relaxed);
  if (deadline == kNever) return absl::OkStatus();
  const base::MonotonicTime now = clock_.now();
  if (now.since_start.count() < deadline) return absl::OkStatus();
  base::Lock lock(mutex_);
  const PrefixEntry* entry = configuration_.find(key);
  if (entry == nullptr) return absl::OkStatus();
  for (const Plugin& plugin : plugins_) {
    if (plugin.index != entry->providers.front() || now < plugin.last_healthy + kKmsGracePeriod)
      continue;
    return absl::UnavailableError(
        "keelson: KMS plugin " + plugin.client.plugin().name +
        ", which protects this key, has been unhealthy for 3 minutes; see the server log");
  }
  return absl::OkStatus();
}

void KmsMonitor::shutdown() {
  {
    base::Lock lock(mutex_);
    stopped_ = true;
  }
  wake_.notify_all();
  if (connection_ != nullptr) connection_->shutdown();
}

}  // namespace keelson::crypt
