// How far the log of a store had come. A copy records that of its source, so that a start can tell
// whether the source has been served since.
#pragma once

#include "api/base/ids.h"

namespace keelson::backends {

struct LogEnd {
  ClusterId cluster;  // zero if the store is not known
  MemberId member;    // whose log it is; zero on the SQL backends, where all instances share one
  Index last;         // zero if it is not known

  bool is_beyond(const LogEnd& earlier) const {
    const bool is_same_log = cluster == earlier.cluster && member == earlier.member;
    return is_same_log && earlier.last != Index() && last > earlier.last;
  }
};

}  // namespace keelson::backends
