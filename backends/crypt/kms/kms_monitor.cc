#include "backends/crypt/kms/kms_monitor.h"

#include <algorithm>
#include <utility>

namespace keelson::crypt {
namespace {

constexpr base::Duration kWhenGood = std::chrono::minutes(1), kWhenBad = std::chrono::seconds(10),
                         kTellEach = std::chrono::seconds(10);

// Whether it is the first provider of anything.
bool writes(const Configuration& configuration, size_t place) {
  return std::any_of(configuration.protections.begin(), configuration.protections.end(),
                     [&](const Protection& each) { return each.providers.front() == place; });
}

KmsRole role_of(const Configuration& configuration, size_t place) {
  return writes(configuration, place) ? KmsRole::kFirst : KmsRole::kSecondary;
}

}  // namespace

KmsWatch::KmsWatch(KmsLine* line, base::Duration pause, base::Clock& clock, base::Logger& logger,
                   base::Registry& metrics)
    : line_(line),
      pause_(pause),
      clock_(clock),
      logger_(logger),
      failing_(metrics.gauge("keelson_encryption_kms_failing",
                             "KMS plugins that encrypt and whose last Status was not good.")) {}

std::string KmsWatch::begin(const Configuration& configuration, KeysOfProviders& out,
                            LoadMode mode) {
  load_ = std::make_shared<KmsLoad>();
  loading_.clear();
  tried_ = clock_.now();
  for (size_t place = 0; place < configuration.providers.size(); ++place) {
    const Provider& provider = configuration.providers[place];
    if (provider.kind != ProviderKind::kKms) continue;
    if (line_ == nullptr) return "this process cannot call the KMS plugin " + provider.name;
    const KmsClient client(provider, *line_);
    std::string key_id;
    const KmsRole role =
        mode == LoadMode::kRestore ? KmsRole::kRestore : role_of(configuration, place);
    if (role == KmsRole::kFirst) {
      const KmsFault fault = client.status(key_id);
      if (!fault.ok() && (mode == LoadMode::kReload || !fault.unhealthy)) return load_->note(fault);
      const base::MonotonicTime now = clock_.now();
      const base::MonotonicTime next = now + (fault.ok() ? kWhenGood : pause_);
      loading_.push_back({client, place, key_id, now, next, false, false, fault.text});
    }
    out[place] = {make_kms_key(client, std::move(key_id), load_, role)};
  }
  return "";
}

std::string KmsWatch::make_unwatched_keys(KeyRing& ring) const {
  for (size_t place = 0; place < ring.keys.size(); ++place) {
    const Provider& provider = ring.configuration.providers[place];
    if (provider.kind != ProviderKind::kKms) continue;
    if (line_ == nullptr) return "this process cannot call the KMS plugin " + provider.name;
    ring.keys[place] = {make_kms_key(KmsClient(provider, *line_), "", std::make_shared<KmsLoad>(),
                                     role_of(ring.configuration, place))};
  }
  return "";
}

std::string KmsWatch::outage() const {
  base::Lock lock(mutex_);
  for (const Writer& writer : writers_) {
    if (!writer.error.empty()) return writer.error;
  }
  return "";
}

std::string KmsWatch::probe() const {
  base::Lock lock(mutex_);
  const std::vector<Writer> writers = writers_;
  lock.unlock();
  for (const Writer& writer : writers) {
    std::string key_id;
    if (const KmsFault fault = writer.client.status(key_id); !fault.ok()) return fault.text;
  }
  return "";
}

void KmsWatch::end(const Configuration& configuration) {
  load_.reset();
  base::Lock lock(mutex_);
  for (const Writer& now : loading_) {
    for (const Writer& before : writers_) {
      const std::string& name = now.client.plugin().name;
      if (before.client.plugin().name != name || before.key_id == now.key_id ||
          before.key_id.empty())
        continue;
      KEELSON_LOG(logger_, kInfo, "a KMS plugin has another key, which wraps the seeds now",
                  {"plugin", name}, {"key", now.key_id});
    }
  }
  configuration_ = configuration;
  put_in_force(std::exchange(loading_, {}));
}

void KmsWatch::put_in_force(std::vector<Writer> writers) {
  writers_ = std::move(writers);
  int64_t until = kEver, failing = 0;
  for (const Writer& writer : writers_) {
    until = std::min(until, (writer.good + kKmsGrace).since_start.count());
    failing += writer.error.empty() ? 0 : 1;
  }
  good_until_ = until;
  failing_.set(failing);
}

bool KmsWatch::wait(const std::string& wrong) {
  const std::shared_ptr<KmsLoad> load = std::exchange(load_, nullptr);
  const KmsLoad::Trouble trouble = load ? load->trouble() : KmsLoad::Trouble::kNone;
  if (trouble != KmsLoad::Trouble::kAway) return false;
  const base::MonotonicTime now = clock_.now();
  if (told_ == base::MonotonicTime() || now - told_ >= kTellEach) {
    KEELSON_LOG(logger_, kWarn, "the start waits for a KMS plugin", {"error", wrong});
    told_ = now;
  }
  base::Lock lock(mutex_);
  const auto shut = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return shut_; };
  return !lock.wait_for(wake_, pause_, shut);
}

bool KmsWatch::look() {
  std::vector<Writer> writers;
  {
    base::Lock lock(mutex_);
    writers = writers_;
  }
  bool again = tries_again() && clock_.now() >= next_try();
  if (again) tried_ = clock_.now();  // whatever comes of it
  for (Writer& writer : writers) {
    if (clock_.now() < writer.next) continue;
    std::string key_id;
    const KmsFault fault = writer.client.status(key_id);
    note(writer, fault);
    again = again || (fault.ok() && key_id != writer.key_id);
  }
  base::Lock lock(mutex_);
  put_in_force(std::move(writers));
  return again;
}

void KmsWatch::note(Writer& writer, const KmsFault& fault) {
  const base::MonotonicTime now = clock_.now();
  const std::string& name = writer.client.plugin().name;
  writer.error = fault.text;
  if (fault.ok()) {
    if (writer.failing) {
      KEELSON_LOG(logger_, kInfo, "a KMS plugin is well again", {"plugin", name});
    }
    writer.good = now;
    writer.next = now + kWhenGood;
    writer.failing = writer.lapsed = false;
    return;
  }
  writer.next = now + (fault.away ? pause_ : kWhenBad);
  {
    base::Lock lock(mutex_);
    if (shut_) return;
  }
  if (!std::exchange(writer.failing, true)) {
    KEELSON_LOG(logger_, kWarn, "a KMS plugin fails; what it protects is written for 3 minutes yet",
                {"plugin", name}, {"error", fault.text});
  }
  if (now >= writer.good + kKmsGrace && !std::exchange(writer.lapsed, true)) {
    KEELSON_LOG(logger_, kError,
                "a KMS plugin has failed for 3 minutes; what it protects is only "
                "read until it is well again",
                {"plugin", name}, {"error", fault.text});
  }
}

bool KmsWatch::tries_again() const {
  return load_ != nullptr && load_->trouble() != KmsLoad::Trouble::kNone;
}

base::MonotonicTime KmsWatch::next_try() const {
  return tried_ + (load_->trouble() == KmsLoad::Trouble::kAway ? pause_ : kWhenBad);
}

base::Duration KmsWatch::rest() const {
  base::Duration out = base::Duration::max();
  const base::MonotonicTime now = clock_.now();
  if (tries_again()) out = next_try() - now;
  base::Lock lock(mutex_);
  for (const Writer& writer : writers_) out = std::min(out, writer.next - now);
  return std::max(out, base::Duration(0));
}

std::string KmsWatch::refusal(std::string_view key) const {
  const int64_t until = good_until_.load(std::memory_order_relaxed);
  if (until == kEver) return "";
  const base::MonotonicTime now = clock_.now();
  if (now.since_start.count() < until) return "";
  base::Lock lock(mutex_);
  const Protection* protection = configuration_.of(key);
  if (protection == nullptr) return "";
  for (const Writer& writer : writers_) {
    if (writer.place != protection->providers.front() || now < writer.good + kKmsGrace) continue;
    return "keelson: the KMS plugin " + writer.client.plugin().name +
           ", which protects this key, has failed for 3 minutes: the server's log says why";
  }
  return "";
}

void KmsWatch::shut() {
  {
    base::Lock lock(mutex_);
    shut_ = true;
  }
  wake_.notify_all();
  if (line_ != nullptr) line_->shut();
}

}  // namespace keelson::crypt
