#include "cli/commands/doctor.h"

#include <chrono>
#include <nlohmann/json.hpp>

#include "absl/strings/match.h"
#include "api/proto/diagnostics.grpc.pb.h"
#include "cli/commands/call_server.h"
#include "cli/commands/diagnostics_tables.h"
#include "cli/commands/endpoint.h"
#include "cli/commands/json_text.h"
#include "cli/commands/output.h"
#include "cli/commands/runtime.h"
#include "shim/client/call_status.h"
#include "shim/client/connection.h"
#include "shim/config/mask.h"
#include "shim/diagnostics/doctor/checks.h"

namespace keelson::cli {

namespace {

using diagnostics::DoctorReport;
using diagnostics::Severity;

// A server whose peers or database hang needs up to 20 s, and may first finish another request.
constexpr base::Duration kDoctorTimeout = std::chrono::seconds(60);
// A large store is hashed several times.
constexpr base::Duration kComparisonTimeout = std::chrono::minutes(3);

absl::StatusOr<DoctorReport> request_doctor_report(const client::Target& target,
                                                   const DoctorRequest& request) {
  const base::Duration timeout = request.compare_data() ? kComparisonTimeout : kDoctorTimeout;
  KEELSON_ASSIGN_OR_RETURN(const DiagnosticsResponse response,
                           call_server(target, timeout, &Diagnostics::Stub::Doctor, request));
  return diagnostics::parse_doctor_report(response.report_json());
}

std::string connection_advice(const absl::Status& error, const client::Target& target) {
  const auto mentions = [&](const char* text) { return absl::StrContains(error.message(), text); };
  using enum model::Error;
  if (client::is_etcd_error(error, {kNoLeader, kTimeout, kTimeoutDueToLeaderFail})) {
    return "The member has no leader, so the quorum or the database is probably lost. Check the "
           "password and try again in a few seconds, or use --cert with a root user's certificate.";
  }
  if (!credentials_hint(error).empty())
    return "Pass the credentials of a user with the root role: --user, --cert or --auth-jwt-token.";
  if (absl::IsPermissionDenied(error))
    return "Pass --cert and --key, or run the command on the server's machine.";
  if (absl::IsUnimplemented(error))
    return "The server is etcd or an older Keelson. Use `etcdctl endpoint status` instead.";
  if (mentions("certificate has expired")) {
    return "Replace the server's certificate or its CA; no restart is needed. To run the other "
           "checks meanwhile, add --insecure-skip-tls-verify.";
  }
  if (mentions("certificate verification failed"))
    return "Check --cacert, and that the server's certificate is for " + target.host + ".";
  if (mentions("check that the server uses TLS"))
    return "Use http:// if the server has no TLS. Otherwise pass --cert and --key that it trusts.";
  if (mentions("invalid gRPC request content-type"))
    return "This port does not serve clients. Pass one of the server's --listen-client-urls.";
  if (mentions("Connection refused")) {
    return "Check --endpoints, and start the server. If it exits, its log says why; see "
           "runbooks.md.";
  }
  return "A server that is loading its data, or has had no quorum since it started, serves only "
         "/livez, /readyz and /metrics. Read its log or its console, and start the other members. "
         "Otherwise check whether the process hangs, the network, and the TLS flags.";
}

// Only problems are reported, because the report is about the server.
void check_client_certificates(const client::ClientFiles& tls, int64_t now_seconds,
                               std::vector<diagnostics::Finding>& out) {
  const std::unique_ptr<base::FileSystem> files = os::make_posix_file_system();
  const diagnostics::CertificateFile sources[] = {
      {"--cert", tls.cert_file}, {.usage = "--cacert", .file = tls.ca_file, .is_ca = true}};
  std::vector<diagnostics::Finding> findings;
  for (const diagnostics::CertificateFile& source : sources) {
    const diagnostics::CertificateStatus status = diagnostics::read_certificate(*files, source);
    if (status.validity) diagnostics::check_certificate(status, now_seconds, findings);
  }
  std::erase_if(findings, [](const auto& each) { return each.severity == Severity::kOk; });
  out.insert(out.end(), findings.begin(), findings.end());
}

DoctorReport examine(const client::Target& target, const DoctorRequest& request) {
  const absl::StatusOr<DoctorReport> remote = request_doctor_report(target, request);
  const base::Duration now = os::SystemClock().wall().since_epoch;
  DoctorReport report = remote.value_or(DoctorReport());
  if (!remote.ok()) {
    report.time_ms = now / std::chrono::milliseconds(1);
    diagnostics::Check(report.findings, "connection")
        .add(
            Severity::kCritical,
            "The server could not be checked: " + config::masked(base::error_text(remote.status())),
            connection_advice(remote.status(), target));
  }
  if (target.tls)
    check_client_certificates(target.files, now / std::chrono::seconds(1), report.findings);
  return report;
}

}  // namespace

std::optional<base::Backend> backend_of(const client::Target& target) {
  const absl::StatusOr<DoctorReport> report = request_doctor_report(target, {});
  return report.ok() ? base::parse_backend(report->backend) : std::nullopt;
}

absl::Status run_doctor(const FlagValues& flags) {
  KEELSON_ASSIGN_OR_RETURN(const ClientFlags client_flags, read_client_flags(flags, true));
  const Severity limit =
      flags.text("fail-on") == "critical" ? Severity::kCritical : Severity::kWarning;
  DoctorRequest request;
  request.set_compare_data(flags.boolean("cluster"));
  const auto check = [&](const Endpoint& server, std::string& output) {
    const DoctorReport report = examine(server.target, request);
    output = wants_json(flags) ? json_line(nlohmann::json(report)) : doctor_table(report);
    // No message: the report lists the findings.
    return report.severity() < limit ? absl::OkStatus() : absl::FailedPreconditionError("");
  };
  return run_on_servers(flags, client_flags, EndpointUse::kReadEach, check);
}

}  // namespace keelson::cli
