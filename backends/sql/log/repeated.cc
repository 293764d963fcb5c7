#include "backends/sql/log/repeated.h"

#include <utility>

namespace keelson::sql {

bool Repeated::is_due(const std::string& words, base::MonotonicTime now) {
  if (words == words_ && now < next_) return false;
  words_ = words;
  next_ = now + std::chrono::minutes(1);
  return true;
}

bool Repeated::end() {
  return !std::exchange(words_, {}).empty();
}

}  // namespace keelson::sql
