// A session keeps the read-only setting that its role or database had when it began. So a thread
// whose session takes no writes tries a new one now and then.
#pragma once

#include <memory>

#include "backends/sql/log/environment.h"

namespace keelson::sql {

// One thread at a time.
class SessionRenewal {
 public:
  explicit SessionRenewal(const Environment& env) : env_(env) {}

  // Call it while the session takes no writes. Returns its replacement, or null if none is due or
  // the attempt fails. Blocks while it connects.
  std::unique_ptr<Session> renew_if_due();

 private:
  const Environment& env_;
  base::MonotonicTime next_attempt_;
};

}  // namespace keelson::sql
