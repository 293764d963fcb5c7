// Progress output on stderr: one line that is overwritten on a terminal, otherwise a new line every
// five seconds. Passwords are masked.
#pragma once

#include <string>

#include "api/base/clock.h"

namespace keelson::cli {

// Not thread-safe.
class ProgressLine {
 public:
  explicit ProgressLine(const base::Clock& clock);

  // Whether it is time for the next update.
  bool due();
  void show(const std::string& line);
  // " 42% [####      ]" on a terminal, otherwise " 42%". REQUIRES: total > 0.
  std::string bar(uint64_t done, uint64_t total) const;
  // Erases the line. Call it before printing anything else.
  void end();

 private:
  const base::Clock& clock_;
  const bool terminal_;
  const base::Duration interval_;
  base::MonotonicTime next_;
  bool shown_ = false;
};

}  // namespace keelson::cli
