#include "backends/sql/log/repeated.h"

#include <utility>

namespace keelson::sql {

bool Repeated::is_due(const std::string& text, base::MonotonicTime now) {
  std::erase_if(quiet_until_, [&](const auto& entry) { return entry.second <= now; });
  return quiet_until_.try_emplace(text, now + std::chrono::minutes(1)).second;
}

bool Repeated::end() {
  return !std::exchange(quiet_until_, {}).empty();
}

}  // namespace keelson::sql
