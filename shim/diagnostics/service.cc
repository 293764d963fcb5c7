#include "shim/diagnostics/service.h"

#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "api/proto/diagnostics.pb.h"
#include "shim/rpc/admin_method.h"
#include "shim/rpc/answer.h"

namespace keelson::diagnostics {

namespace {

template <class Report>
base::Done<absl::StatusOr<Report>> respond_with_json(transport::CallPtr call) {
  return [call = std::move(call)](const absl::StatusOr<Report>& report) {
    if (!report.ok()) return rpc::fail_with(*call, report.status());
    DiagnosticsResponse response;
    response.set_report_json(nlohmann::json(*report).dump());
    rpc::respond(*call, response);
  };
}

QuotasResponse quotas_of(const QuotasRequest& request, const model::PrefixQuotas& quotas) {
  QuotasResponse response;
  std::set<std::string> seen;
  for (const std::string& key : request.keys()) {
    for (const model::QuotaUsage& usage : quotas.usage_of(key)) {
      if ((!usage.limits.bytes && !usage.limits.keys) || !seen.insert(usage.prefix).second)
        continue;
      PrefixQuota& quota = *response.add_quotas();
      quota.set_prefix(usage.prefix);
      quota.set_bytes(usage.bytes);
      quota.set_keys(usage.keys);
      quota.set_max_bytes(usage.limits.bytes.value_or(0));
      quota.set_max_keys(usage.limits.keys.value_or(0));
    }
  }
  return response;
}

}  // namespace

void add_diagnostics_methods(transport::MethodTable& table, rpc::ServiceContext& context,
                             Reports& reports, const model::PrefixQuotas& quotas) {
  rpc::add_admin_method<InspectRequest>(
      table, context, "/keelson.Diagnostics/Inspect",
      [&reports](transport::CallPtr call, const InspectRequest& request) {
        reports.space_report({request.resources(), request.namespaces(), request.keys()},
                             respond_with_json<SpaceReport>(std::move(call)));
      });
  rpc::add_admin_method<DoctorRequest>(
      table, context, "/keelson.Diagnostics/Doctor",
      [&reports](transport::CallPtr call, const DoctorRequest& request) {
        reports.doctor({request.compare_data()}, respond_with_json<DoctorReport>(std::move(call)));
      });
  rpc::add_admin_method<QuotasRequest>(
      table, context, "/keelson.Diagnostics/Quotas",
      [&quotas](const transport::CallPtr& call, const QuotasRequest& request) {
        rpc::respond(*call, quotas_of(request, quotas));
      });
}

}  // namespace keelson::diagnostics
