// Sends the response of a Range that does not fit in memory: its size, which the index knows, and
// then its keys at the client's pace. Thread-safe and non-blocking.
#pragma once

#include <memory>

#include "api/model/errors.h"
#include "api/model/requests.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// Whether a request that failed with `error` can still be answered in that way.
bool can_answer_in_parts(const model::RangeRequest& request, model::Error error);

// Tries the whole response once more if the transport cannot send parts. A compaction that
// overtakes the transfer ends the call within the response. REQUIRES: can_answer_in_parts(), and
// the request has passed its read barrier. `keep` owns what the request points to.
void answer_in_parts(ServiceContext& context, transport::CallPtr call, model::RangeRequest request,
                     std::shared_ptr<const void> keep);

}  // namespace keelson::rpc
