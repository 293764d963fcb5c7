// The actions hold-watch, end-watch and compact, around the Watch service.
//
// They act on a whole stream, as a slow or broken connection does. No response is changed, made up
// or reordered, so a client that resumes its watch misses no event.
#pragma once

#include "shim/lab/context.h"
#include "shim/transport/service.h"

namespace keelson::lab {

// Any other method than Watch is returned as it is.
transport::Method with_watch_faults(const transport::Method& method, const Context& context);

}  // namespace keelson::lab
