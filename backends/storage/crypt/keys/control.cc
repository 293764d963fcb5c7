#include "backends/storage/crypt/keys/control.h"

#include <utility>

namespace keelson::crypt {

namespace {

constexpr size_t kMaxWaitingRequests = 2;  // each reads all stored data

using ReportOrError = absl::StatusOr<model::EncryptionReport>;

int64_t count_of(const CountsBySeed& counts, SeedId seed, int64_t ValueCount::*field) {
  const auto at = counts.find(seed);
  return at == counts.end() ? 0 : at->second.*field;
}

ReportOrError make_report(const absl::StatusOr<KeyStatus>& key_status, bool enabled,
                          const std::string& warning) {
  if (!key_status.ok()) return key_status.status();
  const ScanResult& scan_result = key_status->scan_result;
  model::EncryptionReport report;
  for (const WrappedSeed& seed : key_status->keys->keyring().seeds) {
    report.seeds.push_back({.id = seed.id.value(),
                            .key = seed.key(),
                            .created_ms = seed.created_ms,
                            .writes = key_status->keys->writes_with(seed.id),
                            .values = count_of(scan_result.by_seed, seed.id, &ValueCount::values),
                            .bytes = count_of(scan_result.by_seed, seed.id, &ValueCount::bytes)});
  }
  report.plain_values = count_of(scan_result.by_seed, SeedId(), &ValueCount::values);
  report.plain_bytes = count_of(scan_result.by_seed, SeedId(), &ValueCount::bytes);
  report.revision = scan_result.revision;
  report.exposed_values = scan_result.exposed;
  report.matches_config = enabled && key_status->matches_config;
  report.enabled = enabled;
  report.pending_reason = key_status->pending_reason;
  report.warning = key_status->warning;
  if (!warning.empty()) report.warning += (report.warning.empty() ? "" : "; ") + warning;
  return report;
}

}  // namespace

Control::Control(KeyManager& key_manager, base::Threads& threads, const base::Clock& clock,
                 std::string warning)
    : key_manager_(key_manager),
      warning_(std::move(warning)),
      requests_(threads, clock, {.name = "encryption", .max_queued = kMaxWaitingRequests}) {}

template <class Response>
void Control::run_async(base::Done<Response> done, std::function<Response()> work) {
  requests_.post([done = std::move(done), work = std::move(work)](base::JobStatus status) mutable {
    if (status == base::JobStatus::kRun) return std::move(done)(work());
    std::move(done)(
        absl::UnavailableError("another encryption request is in progress; retry later"));
  });
}

void Control::report(base::Done<ReportOrError> done) {
  run_async<ReportOrError>(std::move(done), [this] {
    return make_report(key_manager_.key_status(), key_manager_.configured(), warning_);
  });
}

void Control::verify(base::Done<ReportOrError> done) {
  run_async<ReportOrError>(std::move(done), [this] {
    return make_report(key_manager_.verify(), key_manager_.configured(), warning_);
  });
}

void Control::rotate(base::Done<absl::Status> done) {
  run_async<absl::Status>(std::move(done), [this] { return key_manager_.rotate(); });
}

}  // namespace keelson::crypt
