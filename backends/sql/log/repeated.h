// Keeps a failure that comes again and again from filling the log.
#pragma once

#include <map>
#include <string>

#include "api/base/clock.h"

namespace keelson::sql {

// One thread at a time.
class Repeated {
 public:
  // Whether to log `text`: each different one is due once a minute.
  bool is_due(const std::string& text, base::MonotonicTime now);
  // The failure is over. True if there was one.
  bool end();

 private:
  std::map<std::string, base::MonotonicTime> quiet_until_;
};

}  // namespace keelson::sql
