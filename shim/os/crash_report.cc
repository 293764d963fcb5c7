// The crashed thread may hold any lock, the allocator's too. So the signal handlers allocate
// nothing, and use no stream and no logger.
#include "shim/os/crash_report.h"

#include <cxxabi.h>
#include <link.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <ucontext.h>
#include <unistd.h>
#include <unwind.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <optional>
#include <span>
#include <typeinfo>

#include "absl/debugging/symbolize.h"
#include "absl/strings/str_format.h"
#include "api/base/check.h"
#include "api/base/exit_timer.h"

namespace keelson::os {

namespace {

constexpr int kFatalSignals[] = {SIGSEGV, SIGBUS,  SIGILL,  SIGFPE,
                                 SIGABRT, SIGQUIT, SIGTRAP, SIGSYS};
constexpr int kMaxFrames = 64;
constexpr size_t kMaxNameBytes = 512;

// A signal handler takes no argument of ours.
std::string_view reported_version;
std::string_view reported_commit;
std::atomic<int> first_fatal_signal = 0;

template <class... Arguments>
void print_to_stderr(const absl::FormatSpec<Arguments...>& format, const Arguments&... arguments) {
  char line[2 * kMaxNameBytes];
  const int size = absl::SNPrintF(line, sizeof line, format, arguments...);
  const size_t kept = std::min(static_cast<size_t>(size), sizeof line - 1);
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, line, kept);
}

// An instruction by its address in a file, which unlike that in memory is the same in every run.
struct CodeLocation {
  std::string_view file;
  uintptr_t address = 0;
};

// None if no code is there. A damaged stack can have a value in the place of a return address.
std::optional<CodeLocation> locate_code(uintptr_t address) {
  struct Search {
    uintptr_t address;
    std::optional<CodeLocation> found;
  } search{address, std::nullopt};
  const auto visit = [](dl_phdr_info* file, size_t, void* argument) {
    Search& state = *static_cast<Search*>(argument);
    const uintptr_t in_file = state.address - file->dlpi_addr;
    for (const auto& segment : std::span(file->dlpi_phdr, file->dlpi_phnum)) {
      const bool is_code = segment.p_type == PT_LOAD && (segment.p_flags & PF_X) != 0;
      const bool has_address =
          in_file >= segment.p_vaddr && in_file < segment.p_vaddr + segment.p_memsz;
      if (is_code && has_address) {
        const bool is_program = file->dlpi_name[0] == '\0';
        state.found = {is_program ? "keelson" : file->dlpi_name, in_file};
      }
    }
    return state.found ? 1 : 0;
  };
  dl_iterate_phdr(visit, &search);
  return search.found;
}

// Returns whether the address is that of code.
bool print_frame(int number, uintptr_t address) {
  const std::optional<CodeLocation> code = locate_code(address);
  if (!code) {
    print_to_stderr("  #%d outside the code\n", number);
    return false;
  }
  char name[kMaxNameBytes];
  const bool named = absl::Symbolize(reinterpret_cast<void*>(address), name, sizeof name);
  print_to_stderr("  #%d %s+%#x %s\n", number, code->file, code->address, named ? name : "?");
  return true;
}

struct StackWalk {
  bool reached_crash = false;  // the first frames are the handler's own
  int printed = 0;
};

// Each frame is printed at once, since the next step on a damaged stack may end the process.
_Unwind_Reason_Code visit_frame(_Unwind_Context* frame, void* argument) {
  StackWalk& walk = *static_cast<StackWalk*>(argument);
  int interrupted = 0;
  const uintptr_t next_instruction = _Unwind_GetIPInfo(frame, &interrupted);
  if (interrupted != 0) walk.reached_crash = true;
  const bool is_past_the_top = next_instruction == 0 && interrupted == 0;
  if (!walk.reached_crash || is_past_the_top) return _URC_NO_REASON;

  // A return address can belong to the next line, or to the next function.
  const uintptr_t address = interrupted != 0 ? next_instruction : next_instruction - 1;
  const bool is_code = print_frame(walk.printed++, address);
  return is_code && walk.printed < kMaxFrames ? _URC_NO_REASON : _URC_END_OF_STACK;
}

#ifdef __aarch64__
uintptr_t instruction_of(const mcontext_t& thread) {
  return thread.pc;
}
uintptr_t return_address_at_entry(const mcontext_t& thread) {
  return thread.regs[30];
}
#else
uintptr_t instruction_of(const mcontext_t& thread) {
  return static_cast<uintptr_t>(thread.gregs[REG_RIP]);
}
uintptr_t return_address_at_entry(const mcontext_t& thread) {
  return *reinterpret_cast<const uintptr_t*>(thread.gregs[REG_RSP]);
}
#endif

void print_stack(const mcontext_t& thread) {
  if (locate_code(instruction_of(thread))) {
    StackWalk walk;
    _Unwind_Backtrace(visit_frame, &walk);
    return;
  }
  // The unwinder cannot start there. But after a call through a bad pointer, the caller is known.
  print_frame(0, instruction_of(thread));
  print_frame(1, return_address_at_entry(thread) - 1);
}

void handle_signal(int signal, void (*handler)(int, siginfo_t*, void*)) {
  struct sigaction action = {};
  action.sa_sigaction = handler;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  // With these blocked, the kernel ends the process if a handler crashes.
  sigemptyset(&action.sa_mask);
  for (const int fatal : kFatalSignals) sigaddset(&action.sa_mask, fatal);
  KEELSON_CHECK(sigaction(signal, &action, nullptr) == 0, "the signal can be caught");
}

// The kernel delivers the signal when the handler returns. So a core file has the registers of the
// crash.
void raise_unhandled(int signal) {
  std::signal(signal, SIG_DFL);
  raise(signal);
}

// Process 1 of a container survives the signals that it sends itself, but not a real fault.
void crash_if_process_1() {
  if (getpid() != 1) return;
  volatile char* volatile nowhere = nullptr;
  *nowhere = 0;
}

void end_unfinished_report(int, siginfo_t*, void*) {
  if (!base::exit_timer_started) return raise_unhandled(SIGALRM);  // another process has sent it

  // Without a signal so far, the process was about to abort.
  const int signal = first_fatal_signal != 0 ? first_fatal_signal.load() : SIGABRT;
  crash_if_process_1();
  raise_unhandled(signal);
  // The interrupted code may be a handler, which blocks the signal.
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
}

void report_fatal_signal(int signal, siginfo_t*, void* context) {
  int none = 0;
  if (!first_fatal_signal.compare_exchange_strong(none, signal)) {
    while (true) pause();  // another thread is reporting, and will end the process
  }
  base::start_exit_timer();

  char thread[16] = {};
  prctl(PR_GET_NAME, thread);
  print_to_stderr("keelson %s (commit %s) crashed with SIG%s in thread %s\n", reported_version,
                  reported_commit, sigabbrev_np(signal), thread);
  print_stack(static_cast<const ucontext_t*>(context)->uc_mcontext);
  crash_if_process_1();
  raise_unhandled(signal);
}

// The C++ library would print what(), in which parsers quote their input.
[[noreturn]] void abort_without_exception_text() {
  base::start_exit_timer();
  if (const std::type_info* type = abi::__cxa_current_exception_type())
    print_to_stderr("uncaught exception of type %s\n", type->name());
  std::abort();
}

}  // namespace

void report_crashes(std::string_view version, std::string_view commit) {
  reported_version = version;
  reported_commit = commit;
  for (const int signal : kFatalSignals) handle_signal(signal, report_fatal_signal);
  handle_signal(SIGALRM, end_unfinished_report);
  std::set_terminate(abort_without_exception_text);
}

SignalStack::SignalStack() {
  stack_t current = {};
  if (sigaltstack(nullptr, &current) != 0 || (current.ss_flags & SS_DISABLE) == 0) return;
  void* memory =
      mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  if (memory == MAP_FAILED) return;
  const stack_t stack = {.ss_sp = memory, .ss_flags = 0, .ss_size = kBytes};
  if (sigaltstack(&stack, nullptr) == 0) {
    memory_ = memory;
  } else {
    munmap(memory, kBytes);
  }
}

SignalStack::~SignalStack() {
  if (memory_ == nullptr) return;
  const stack_t none = {.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
  KEELSON_CHECK(sigaltstack(&none, nullptr) == 0, "no handler is running on this stack");
  munmap(memory_, kBytes);
}

}  // namespace keelson::os
