// Whoever waits for the result of a request, as seen by the code that works on it.
#pragma once

namespace keelson::base {

class Requester {
 public:
  virtual ~Requester() = default;
  // Whether it has stopped waiting, and may have gone on as if the request had failed. Thread-safe
  // and non-blocking.
  virtual bool has_given_up() const = 0;
};

}  // namespace keelson::base
