// The metrics keelson_quota_* (docs/operating/quotas.md).
#pragma once

#include "api/base/runtime.h"
#include "api/model/prefix_quotas.h"

namespace keelson::quota {

// `runtime.metrics` must not be read after `quotas` is destroyed.
void add_quota_metrics(const model::PrefixQuotas& quotas, const base::Runtime& runtime);

}  // namespace keelson::quota
