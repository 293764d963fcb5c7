// The operating system and the process's outputs, as the interfaces that modules are written
// against.
#pragma once

#include "api/base/clock.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/random.h"
#include "api/base/threads.h"

namespace keelson::base {

// Owns nothing: each object outlives the users of this struct, and states its own thread rules.
struct Runtime {
  Clock& clock;
  Threads& threads;
  Digests& digests;
  FileSystem& files;
  Random& random;
  Logger& logger;
  Registry& metrics;
};

}  // namespace keelson::base
