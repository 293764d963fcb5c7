// The keelson.Diagnostics service (api/proto/diagnostics.proto).
#pragma once

#include "api/model/prefix_quotas.h"
#include "shim/diagnostics/reports.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::diagnostics {

// `reports` and `quotas` outlive the table.
void add_diagnostics_methods(transport::MethodTable& table, rpc::ServiceContext& context,
                             Reports& reports, const model::PrefixQuotas& quotas);

}  // namespace keelson::diagnostics
