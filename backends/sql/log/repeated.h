// Keeps a failure that comes again and again from filling the log.
#pragma once

#include <string>

#include "api/base/clock.h"

namespace keelson::sql {

// One thread at a time.
class Repeated {
 public:
  // Whether to tell it: when its words are new, and else once a minute.
  bool is_due(const std::string& words, base::MonotonicTime now);
  // It is over. True if there was one.
  bool end();

 private:
  std::string words_;  // "": none
  base::MonotonicTime next_;
};

}  // namespace keelson::sql
