// What a crash leaves on stderr: the version, the signal, and the stack of the thread that crashed.
// A failed check aborts, so it is reported too. docs/operating/diagnostics.md shows a report.
//
// Operators pass reports on, so one holds no data: no registers, no address outside the program's
// code, and no text of an exception.
#pragma once

#include <cstddef>
#include <string_view>

namespace keelson::os {

// From now on, std::terminate() and the signals of faults, of abort() and SIGQUIT print a report.
// The process then dies of the same signal, or of SIGSEGV if it is process 1 of a container. That
// takes at most three seconds, even if nobody reads stderr.
// Call it once, before the first thread starts. Both texts must live as long as the process.
void report_crashes(std::string_view version, std::string_view commit);

// While it lives, a report has a stack to run on even if that of the calling thread has overflowed.
// It takes no memory until then. The thread that has made it must destroy it.
class SignalStack {
 public:
  SignalStack();
  ~SignalStack();
  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;

 private:
  static constexpr size_t kBytes = size_t{128} << 10;

  // Null if the thread has such a stack already, as under a sanitizer, or if the kernel gives none.
  void* memory_ = nullptr;
};

}  // namespace keelson::os
