// What happened, as a digest that two runs of a seed have to share and, aloud, as text; and the
// first promise that was broken, which ends the run.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <iostream>
#include <string>
#include <string_view>

#include "tests/sim/timeline.h"

namespace keelson::sim {

class Trace {
 public:
  Trace(const Timeline& time, bool aloud) : time_(time), aloud_(aloud) {}

  void note(std::string_view what, std::initializer_list<int64_t> numbers,
            std::string_view text = "") {
    mix(time_.now().count());
    for (const char c : what) mix(c);
    for (const int64_t number : numbers) mix(number);
    for (const char c : text) mix(c);
    if (!aloud_) return;
    std::cout << milliseconds() << " " << what;
    for (const int64_t number : numbers) std::cout << ' ' << number;
    std::cout << (text.empty() ? "" : " ") << text << '\n';
  }
  void fault(const std::string& what) {
    if (!fault_.empty()) return;
    fault_ = milliseconds() + " " + what;
    note("FAULT", {}, what);
  }
  // A fault that no checker found: the server ended by itself.
  void crash(const std::string& what) {
    crashed_ = crashed_ || fault_.empty();
    fault(what);
  }

  bool crashed() const { return crashed_; }
  bool aloud() const { return aloud_; }
  const std::string& first_fault() const { return fault_; }
  uint64_t digest() const { return digest_; }

 private:
  std::string milliseconds() const {
    const int64_t microseconds = time_.now().count() / 1000;
    return std::to_string(microseconds / 1000) + "." + std::to_string(microseconds / 100 % 10);
  }
  void mix(int64_t number) {
    digest_ = (digest_ ^ static_cast<uint64_t>(number)) * 0x100000001b3;
    digest_ ^= digest_ >> 32;
  }

  const Timeline& time_;
  const bool aloud_;
  uint64_t digest_ = 0xcbf29ce484222325;
  std::string fault_;
  bool crashed_ = false;
};

}  // namespace keelson::sim
