// The metrics keelson_quota_* (docs/operating/quotas.md).
#pragma once

#include <functional>

#include "api/base/runtime.h"
#include "api/model/prefix_quotas.h"

namespace keelson::quota {

// A pattern lets clients create prefixes, but they must not be able to create series without end.
inline constexpr size_t kMaxPrefixesWithMetrics = 256;

// Each entry of QuotaStatus::usage gets series. `status` must work as long as metrics are read.
void add_quota_metrics(std::function<model::QuotaStatus()> status, const base::Runtime& runtime);

}  // namespace keelson::quota
