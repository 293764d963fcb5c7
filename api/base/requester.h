// Whoever waits for the result of a request, as seen by the code that works on it.
#pragma once

namespace keelson::base {

class Requester {
 public:
  virtual ~Requester() = default;
  // Whether it has stopped waiting. Thread-safe and non-blocking.
  virtual bool cancelled() const = 0;
};

}  // namespace keelson::base
