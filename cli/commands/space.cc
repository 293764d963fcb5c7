#include "cli/commands/space.h"

#include <chrono>
#include <nlohmann/json.hpp>

#include "absl/strings/numbers.h"
#include "api/proto/diagnostics.grpc.pb.h"
#include "cli/commands/call_server.h"
#include "cli/commands/diagnostics_tables.h"
#include "cli/commands/endpoint.h"
#include "cli/commands/json_text.h"
#include "cli/commands/output.h"
#include "cli/commands/runtime.h"
#include "cli/commands/store_access.h"
#include "cli/commands/store_flags.h"
#include "shim/client/connection.h"
#include "shim/diagnostics/space_scan.h"

namespace keelson::cli {

namespace {

using diagnostics::SpaceLimits;
using diagnostics::SpaceReport;

// The server reads all keys, possibly after doing so for other requests.
constexpr base::Duration kSpaceReportTimeout = std::chrono::minutes(5);

absl::StatusOr<SpaceReport> scan_store(migrate::Options source, const ClientFlags& client_flags,
                                       const SpaceLimits& limits) {
  Runtime runtime;
  KEELSON_RETURN_IF_ERROR(runtime.start());
  const migrate::Parts parts = runtime.parts();
  KEELSON_RETURN_IF_ERROR(configure_access(source, client_flags));
  ProgressLine line(parts.clock);
  const auto store = migrate::read_store(source, parts, report_progress(line));
  line.end();
  if (!store.ok()) return store.status();
  absl::StatusOr<SpaceReport> report =
      diagnostics::scan_space(*(*store)->rows(), absl::OkStatus, limits);
  KEELSON_RETURN_IF_ERROR((*store)->failure());
  return report;
}

absl::StatusOr<SpaceReport> request_space_report(const client::Target& target,
                                                 const SpaceLimits& limits) {
  InspectRequest request;
  request.set_resources(static_cast<uint32_t>(limits.resources));
  request.set_namespaces(static_cast<uint32_t>(limits.namespaces));
  request.set_keys(static_cast<uint32_t>(limits.keys));
  KEELSON_ASSIGN_OR_RETURN(
      const DiagnosticsResponse response,
      call_server(target, kSpaceReportTimeout, &Diagnostics::Stub::Inspect, request));
  return diagnostics::parse_space_report(response.report_json());
}

absl::StatusOr<SpaceReport> scan_endpoint(const Endpoint& server, const ClientFlags& client_flags,
                                          const SpaceLimits& limits) {
  absl::StatusOr<SpaceReport> report = request_space_report(server.target, limits);
  if (!absl::IsUnimplemented(report.status())) return report;
  print_message("The server is etcd or an older Keelson; downloading a snapshot instead.");
  migrate::Options source;
  source.from = {places::Kind::kEtcd, server.url};
  return scan_store(source, client_flags, limits);
}

// Empty if the report is about a running server.
absl::StatusOr<std::optional<migrate::Options>> store_to_scan(const FlagValues& flags) {
  if (has_endpoint_flag(flags) && flags.is_set("from"))
    return usage_error("--from cannot be combined with --endpoints, --endpoint or --cluster");
  std::optional<migrate::Options> source;
  if (flags.is_set("from") ||
      (!has_endpoint_flag(flags) && !process_environment("KEELSON_MIGRATE_FROM").empty())) {
    KEELSON_ASSIGN_OR_RETURN(source, parse_source(flags, process_environment));
  }
  return source;
}

}  // namespace

absl::Status run_space_report(const FlagValues& flags) {
  size_t top = 0;
  if (!absl::SimpleAtoi(flags.text("top"), &top) || top < 1 || top > diagnostics::kMaxListLength) {
    return usage_error("--top must be a number from 1 to " +
                       std::to_string(diagnostics::kMaxListLength));
  }
  const SpaceLimits limits{top, top, top};
  const auto format = [&](const SpaceReport& report) {
    return wants_json(flags) ? json_line(nlohmann::json(report)) : space_tables(report, top);
  };
  KEELSON_ASSIGN_OR_RETURN(const std::optional<migrate::Options> source, store_to_scan(flags));
  const bool calls_server = !source || source->from.kind == places::Kind::kEtcd;
  KEELSON_ASSIGN_OR_RETURN(const ClientFlags client_flags, read_client_flags(flags, calls_server));
  if (source) {
    KEELSON_ASSIGN_OR_RETURN(const SpaceReport report, scan_store(*source, client_flags, limits));
    print_result(format(report));
    return absl::OkStatus();
  }
  const auto scan = [&](const Endpoint& server, std::string& output) {
    const absl::StatusOr<SpaceReport> report = scan_endpoint(server, client_flags, limits);
    if (report.ok()) output = format(*report);
    return report.status();
  };
  return run_on_servers(flags, client_flags, EndpointUse::kReadAny, scan);
}

}  // namespace keelson::cli
