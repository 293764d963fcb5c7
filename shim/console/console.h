// The read-only web console: its pages, and the JSON routes below /api/ that they call.
// docs/operating/diagnostics.md describes who may use it.
#pragma once

#include <memory>

#include "api/base/http.h"
#include "shim/console/host_check.h"
#include "shim/console/sources.h"
#include "shim/console/trust.h"

namespace keelson::console {

// The methods are called on the main thread, and the handlers on I/O threads.
class Console {
 public:
  static std::unique_ptr<Console> make(Sources sources, HostCheck hosts);
  virtual ~Console() = default;

  // For the listeners of one kind. It must not be called once the console is destroyed.
  virtual base::HttpHandler handler(Trust trust) = 0;
  // Until the store has recovered and this is called, requests for data get 503.
  virtual void start() = 0;
  // Ends the threads; later requests for data get 503. Idempotent.
  virtual void stop() = 0;
};

}  // namespace keelson::console
