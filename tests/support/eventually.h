// Waits for something that another thread does.
#pragma once

#include <chrono>
#include <functional>
#include <thread>

namespace keelson::tests {

// Whether the condition came true. The default limit only ends a test that fails; a test of a
// timeout passes its own.
[[nodiscard]] inline bool eventually(const std::function<bool()>& condition,
                                     std::chrono::seconds limit = std::chrono::minutes(1)) {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

}  // namespace keelson::tests
