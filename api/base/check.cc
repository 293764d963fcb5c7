#include "api/base/check.h"

#include <cstdio>
#include <cstdlib>

#include "api/base/exit_timer.h"

namespace keelson::base {

void check_failed(const char* file, int line, const char* expression, const char* text) noexcept {
  start_exit_timer();
  std::fprintf(stderr, "%s:%d: check failed: %s: %s\n", file, line, expression, text);
  std::fflush(stderr);
  std::abort();
}

}  // namespace keelson::base
