#include "shim/diagnostics/member_reports.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "shim/diagnostics/doctor/checks.h"
#include "shim/diagnostics/space_scan.h"

namespace keelson::diagnostics {

namespace {

constexpr base::Duration kTick = std::chrono::seconds(1);
constexpr uint64_t kCertificateTicks = 5, kLatencyTicks = 30, kRebalanceTicks = 60;

absl::Status not_started() {
  return absl::UnavailableError("the server is starting");
}

}  // namespace

absl::Status MemberReports::StoppableReader::read_state(Visitor visit) {
  return state_.read_state([&](const backends::CheckpointSource& source, auto check) {
    return visit(source, [&] {
      return waiter_.stopped() ? absl::UnavailableError("the server is stopping") : check();
    });
  });
}

MemberReports::MemberReports(CollectorOptions options,
                             const std::vector<CertificateFile>& certificates,
                             const MemberDeps& deps)
    : runtime_(deps.runtime),
      quotas_(deps.quotas),
      state_(deps.state, waiter_),
      resources_(runtime_.metrics, deps.metrics_hide_tenants),
      certificates_(certificates, runtime_.files, runtime_.metrics),
      collector_(std::move(options), deps, resources_, certificates_),
      space_task_(runtime_.threads, "inspect",
                  [this](const SpaceLimits& limits) { return compute_space_report(limits); }),
      doctor_task_(runtime_.threads, "doctor",
                   [this](const DoctorOptions& asked) -> absl::StatusOr<DoctorReport> {
                     const Facts facts = collector_.collect(asked);
                     // Waits that were cut short would look like failures.
                     if (waiter_.stopped()) return absl::UnavailableError("the server is stopping");
                     return diagnose(facts);
                   }) {}

void MemberReports::start() {
  started_ = true;
  thread_ = runtime_.threads.start("diagnostics", [this] { maintain_metrics(); });
}

void MemberReports::stop() {
  waiter_.stop();
  collector_.stop();
  space_task_.stop();
  doctor_task_.stop();
  thread_.reset();
}

void MemberReports::space_report(SpaceLimits limits, base::Done<absl::StatusOr<SpaceReport>> done) {
  if (!started_) return std::move(done)(not_started());
  space_task_.request(limits, std::move(done));
}

void MemberReports::doctor(DoctorOptions options, base::Done<absl::StatusOr<DoctorReport>> done) {
  if (!started_) return std::move(done)(not_started());
  doctor_task_.request(options, std::move(done));
}

absl::StatusOr<SpaceReport> MemberReports::compute_space_report(const SpaceLimits& limits) {
  absl::StatusOr<SpaceReport> report;
  KEELSON_RETURN_IF_ERROR(state_.read_state([&](const auto& source, auto check) {
    report = scan_space(source, check, limits);
    return report.status();
  }));
  report->quotas = quotas_.status(std::min(limits.resources, kMaxListLength)).usage;
  return report;
}

void MemberReports::maintain_metrics() {
  for (uint64_t tick = 0; tick == 0 || waiter_.sleep(kTick); ++tick) {
    if (tick % kCertificateTicks == 0) certificates_.refresh();
    // Each failure is temporary, such as a snapshot install, and the next tick tries again.
    resources_.refresh(state_, tick % kRebalanceTicks == 0).IgnoreError();
    if (tick % kLatencyTicks == 0) collector_.sample();
  }
}

}  // namespace keelson::diagnostics
