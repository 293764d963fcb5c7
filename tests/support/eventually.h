// Waits for something that another thread does.
#pragma once

#include <chrono>
#include <functional>
#include <thread>

namespace keelson::tests {

// Whether the condition came true. The limit of a minute only ends a test that fails.
[[nodiscard]] inline bool eventually(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

}  // namespace keelson::tests
