// Which Range requests can also be served from a RangeCursor. Pure.
#pragma once

#include "api/model/requests.h"

namespace keelson::model {

// Whether it is a list in the order of its keys, without filters on revisions. If its caller takes
// shared records, it can also send parts, so the store fails it with kMemoryBusy after a short
// wait.
inline bool is_plain_list(const RangeRequest& request) {
  return !request.range().single() && request.sort_target == SortTarget::kKey &&
         request.sort_order != SortOrder::kDescend &&
         (request.min_mod_revision | request.max_mod_revision | request.min_create_revision |
          request.max_create_revision) == 0;
}

}  // namespace keelson::model
