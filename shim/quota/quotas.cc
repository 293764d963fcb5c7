#include "shim/quota/quotas.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "backends/contract/key_scan.h"
#include "shim/quota/quota_file.h"
#include "shim/quota/quota_metrics.h"

namespace keelson::quota {
namespace {

constexpr base::Duration kPollInterval = std::chrono::milliseconds(500);
constexpr uint64_t kPollsPerCleanup = 20;

}  // namespace

Quotas::Quotas(Options options, const base::Runtime& runtime)
    : file_(runtime.files, std::move(options.file)),
      metrics_by_rule_(options.metrics_by_rule),
      runtime_(runtime),
      ledger_(std::make_shared<Ledger>(rules_)) {}

absl::Status Quotas::load(std::function<bool()> hides_tenants) {
  if (!enabled()) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(base::with_context("--quota-config " + file_.path(), use(file_.read())));
  add_quota_metrics([this, hides_tenants] { return status_for_metrics(hides_tenants()); },
                    runtime_);
  return absl::OkStatus();
}

model::QuotaStatus Quotas::status_for_metrics(bool hides_tenants) const {
  if (!metrics_by_rule_ && !hides_tenants) return status(kMaxPrefixesWithMetrics);
  model::QuotaStatus out = status(0);
  const std::shared_ptr<Ledger> current = ledger();
  out.usage = current->usage_by_rule(runtime_.clock.now());
  if (metrics_by_rule_) return out;
  // A pattern may name a tenant too.
  for (size_t i = 0; i < out.usage.size(); ++i)
    out.usage[i].prefix = "rule " + std::to_string(current->rules().all()[i].number);
  return out;
}

absl::Status Quotas::use(const absl::StatusOr<std::string>& text) {
  KEELSON_RETURN_IF_ERROR(text.status());
  KEELSON_ASSIGN_OR_RETURN(rules_, parse_quota_file(*text));
  warned_of_unused_ = false;
  const base::Lock lock(mutex_);
  stale_ = true;
  return absl::OkStatus();
}

void Quotas::start(backends::StateReader& state, model::Store& store) {
  if (!enabled()) return;
  count_if_stale(state);
  warn_about_rules(store);
  thread_ = runtime_.threads.start("quotas", [this, &state, &store] { run(state, store); });
}

void Quotas::stop() {
  waiter_.stop();
  thread_.reset();
}

void Quotas::run(backends::StateReader& state, model::Store& store) {
  for (uint64_t polls = 1; waiter_.sleep(kPollInterval); ++polls) {
    reload();
    count_if_stale(state);
    warn_about_rules(store);
    if (polls % kPollsPerCleanup == 0) ledger()->remove_idle_accounts(runtime_.clock.now());
  }
}

// Once for each version of the file. A new store is empty, so it may have to wait.
void Quotas::warn_about_rules(model::Store& store) {
  constexpr int64_t kMinKeysToJudge = 100;  // a new Kubernetes cluster has more
  if (const base::Lock lock(mutex_); stale_) return;
  if (warned_of_unused_ || store.status().keys < kMinKeysToJudge) return;
  warned_of_unused_ = true;
  const std::vector<std::string> unused = status(0).unused_rules;
  if (unused.empty()) return;
  KEELSON_LOG(runtime_.logger, kWarn,
              "these quota rules match no key; compare them with the output of keelson inspect",
              {"file", file_.path()}, {"rules", unused});
}

void Quotas::reload() {
  const auto text = file_.poll();
  if (!text) return;
  const std::string error = base::error_text(use(*text));
  if (!error.empty()) {
    KEELSON_LOG(runtime_.logger, kWarn, "rejected the quota file; the previous limits still apply",
                {"file", file_.path()}, {"error", error});
  }
  const base::Lock lock(mutex_);
  error_ = error;
}

void Quotas::count_if_stale(backends::StateReader& state) {
  base::Lock lock(mutex_);
  if (!stale_) return;
  lock.unlock();
  const auto next = std::make_shared<Ledger>(rules_);
  lock.lock();
  const std::shared_ptr<Ledger> old = ledger_;  // so that it is not freed under the mutex
  const Revision revision = revision_;
  counting_ = next;
  lock.unlock();
  const absl::Status counted = state.read_state([&](const auto& source, auto check) {
    return backends::scan_live_keys(
        source, [&] { return waiter_.stopped() ? absl::CancelledError() : check(); }, revision,
        [&](std::string_view key, int64_t bytes) { next->count(key, bytes); });
  });
  if (counted.ok()) next->inherit(*old);
  lock.lock();
  // Each failure is temporary, such as a snapshot install, and the next poll tries again.
  if (std::exchange(counting_, nullptr) != next || !counted.ok()) return lock.unlock();
  ledger_ = next;
  stale_ = false;
  lock.unlock();
  KEELSON_LOG(runtime_.logger, kInfo, "enforcing prefix quotas", {"file", file_.path()},
              {"rules", rules_.all().size()});
}

std::shared_ptr<Ledger> Quotas::ledger() const {
  const base::Lock lock(mutex_);
  return ledger_;
}

bool Quotas::try_admit(std::string_view key, int64_t bytes) {
  const base::MonotonicTime now = runtime_.clock.now();
  const base::Lock lock(mutex_);
  return ledger_->try_admit(key, bytes, now);
}

Ledger::Admission Quotas::admit(std::span<const model::PlannedPut> puts) {
  return ledger()->admit(puts, runtime_.clock.now());
}

model::QuotaStatus Quotas::status(size_t max_prefixes) const {
  model::QuotaStatus out = ledger()->status(max_prefixes, runtime_.clock.now());
  out.file = file_.path();
  const base::Lock lock(mutex_);
  out.error = error_;
  return out;
}

std::vector<model::QuotaUsage> Quotas::usage_of(std::string_view key) const {
  return ledger()->usage_of(key, runtime_.clock.now());
}

void Quotas::on_events(std::span<const model::RevisionEvents> batch, Revision published) {
  if (!enabled()) return;
  const base::MonotonicTime now = runtime_.clock.now();
  const base::Lock lock(mutex_);
  revision_ = published;
  ledger_->apply(batch, now);
  if (counting_ != nullptr) counting_->apply(batch, now);
}

void Quotas::on_reset(Revision published, Revision, bool) {
  const base::Lock lock(mutex_);
  revision_ = published;
  counting_ = nullptr;
  stale_ = true;
}

}  // namespace keelson::quota
