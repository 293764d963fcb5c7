// The diagnostics of a running server: its reports, and the metrics of resources and certificates.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "shim/diagnostics/doctor/collector.h"
#include "shim/diagnostics/reports.h"
#include "shim/diagnostics/shared_task.h"

namespace keelson::diagnostics {

// start() and stop() are for the main thread.
class MemberReports final : public Reports {
 public:
  // Registers the metrics. `deps.runtime.metrics` must not be read after this is destroyed.
  MemberReports(CollectorOptions options, const std::vector<CertificateFile>& certificates,
                const MemberDeps& deps);
  ~MemberReports() override { stop(); }

  // Must receive the store's events from its start.
  model::EventSink& event_sink() { return resources_; }
  // REQUIRES: the store has started.
  void start();
  // Before the store stops. Idempotent, also without start().
  void stop();

  void space_report(SpaceLimits limits, base::Done<absl::StatusOr<SpaceReport>> done) override;
  void doctor(DoctorOptions options, base::Done<absl::StatusOr<DoctorReport>> done) override;

 private:
  absl::StatusOr<SpaceReport> compute_space_report(const SpaceLimits& limits);
  void maintain_metrics();

  // Interrupts its readers once this object stops, which is earlier than the store does.
  class StoppableReader final : public backends::StateReader {
   public:
    StoppableReader(backends::StateReader& state, const base::Waiter& waiter)
        : state_(state), waiter_(waiter) {}
    absl::Status read_state(Visitor visit) override;

   private:
    backends::StateReader& state_;
    const base::Waiter& waiter_;
  };

  const base::Runtime& runtime_;
  const model::PrefixQuotas& quotas_;
  base::Waiter waiter_;  // of the background thread
  StoppableReader state_;
  ResourceMetrics resources_;
  CertificateMonitor certificates_;
  Collector collector_;
  std::atomic<bool> started_{false};
  SharedTask<SpaceLimits, SpaceReport> space_task_;
  SharedTask<DoctorOptions, DoctorReport> doctor_task_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::diagnostics
