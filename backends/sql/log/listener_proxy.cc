#include "backends/sql/log/listener_proxy.h"

#include <vector>

#include "backends/sql/tables/batch.h"

namespace keelson::sql {

void ListenerProxy::on_committed(std::span<const backends::LogEntry> entries) {
  const std::scoped_lock lock(mutex_);
  listener_->on_committed(entries);
}

void ListenerProxy::on_failed(std::span<const backends::ProposalId> proposals,
                              backends::AppendFailure why) {
  const std::scoped_lock lock(mutex_);
  listener_->on_failed(proposals, why);
}

absl::Status ListenerProxy::install(absl::FunctionRef<absl::Status(backends::LogListener&)> body) {
  const std::scoped_lock lock(mutex_);
  return body(*listener_);
}

void ListenerProxy::expire() {
  const base::Duration now = env_.clock.now().since_start;
  if (now > env_.options.append_timeout) queue_.expire({now - env_.options.append_timeout});
}

void ListenerProxy::refuse_locked() {
  const std::vector<backends::ProposalId> expired = queue_.take_expired();
  if (!expired.empty()) listener_->on_failed(expired, backends::AppendFailure::kRefused);
}

void ListenerProxy::refuse_expired() {
  expire();
  const std::scoped_lock lock(mutex_);
  refuse_locked();
}

void ListenerProxy::try_refuse_expired() {
  expire();
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (lock.owns_lock()) refuse_locked();
}

void ListenerProxy::report_available(MemberId self) {
  const std::scoped_lock lock(mutex_);
  available_ = true;
  listener_->on_leadership({self, true, kTerm});
}

bool ListenerProxy::report_unavailable_locked() {
  if (!available_.exchange(false)) return false;
  listener_->on_leadership({MemberId(), false, kTerm});
  return true;
}

void ListenerProxy::report_unavailable() {
  const std::scoped_lock lock(mutex_);
  report_unavailable_locked();
}

bool ListenerProxy::try_report_unavailable() {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  return lock.owns_lock() && report_unavailable_locked();
}

}  // namespace keelson::sql
