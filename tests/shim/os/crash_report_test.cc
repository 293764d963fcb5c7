// What each kind of crash prints, and that the process then dies of its signal.
#include "shim/os/crash_report.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include <functional>
#include <stdexcept>
#include <string>

#include "api/base/check.h"
#include "shim/os/process.h"
#include "shim/os/system.h"

namespace keelson::os {
namespace {

using testing::AllOf;
using testing::ContainsRegex;
using testing::HasSubstr;
using testing::KilledBySignal;
using testing::Not;

void crash_in_thread(const std::function<void()>& body) {
  ASSERT_TRUE(disable_core_dumps().ok());
  report_crashes("1.2.3", "0123456789ab");
  SystemThreads().start("victim", body);
}

[[gnu::noinline]] void write_to_a_protected_page() {
  void* page = mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  *static_cast<volatile char*>(page) = 1;
}

// UBSan would read the page before the call.
[[gnu::noinline]] __attribute__((no_sanitize("undefined"))) void call_a_protected_page() {
  reinterpret_cast<void (*)()>(mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0))();
}

[[gnu::noinline]] void fail_a_check() {
  KEELSON_CHECK(getpid() == 0, "the reason");
}

[[gnu::noinline]] int overflow_the_stack(int depth) {
  volatile char frame[4096] = {};
  return depth < 0 ? 0 : overflow_the_stack(depth + 1) + frame[0];
}

TEST(CrashReportDeathTest, AFaultNamesTheVersionTheThreadAndTheFunction) {
  EXPECT_EXIT(crash_in_thread(write_to_a_protected_page), KilledBySignal(SIGSEGV),
              "keelson 1.2.3 \\(commit 0123456789ab\\) crashed with SIGSEGV in thread victim\n"
              "(  #[^\n]*\n)*  #[0-9] keelson\\+0x[0-9a-f]+ [^\n]*write_to_a_protected_page");
}

TEST(CrashReportDeathTest, EachFatalSignalKeepsItsExitStatus) {
  for (const int signal : {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGQUIT, SIGTRAP, SIGSYS}) {
    EXPECT_EXIT(crash_in_thread([signal] { raise(signal); }), KilledBySignal(signal),
                "crashed with SIG");
  }
}

TEST(CrashReportDeathTest, AnAlarmFromOutsideIsNoCrash) {
  EXPECT_EXIT(crash_in_thread([] { raise(SIGALRM); }), KilledBySignal(SIGALRM), "");
}

TEST(CrashReportDeathTest, ACallThroughABadPointerNamesTheCaller) {
  EXPECT_EXIT(crash_in_thread(call_a_protected_page), KilledBySignal(SIGSEGV),
              "#0 outside the code\n  #1 [^\n]*call_a_protected_page");
}

TEST(CrashReportDeathTest, AFailedCheckIsFollowedByItsStack) {
  EXPECT_EXIT(crash_in_thread(fail_a_check), KilledBySignal(SIGABRT),
              "check failed: .*the reason\n.*crashed with SIGABRT.*fail_a_check");
}

TEST(CrashReportDeathTest, AStackOverflowIsReportedUpToTheFrameLimit) {
  EXPECT_EXIT(crash_in_thread([] { overflow_the_stack(0); }), KilledBySignal(SIGSEGV),
              AllOf(ContainsRegex("#63 [^\n]*overflow_the_stack"), Not(HasSubstr("#64 "))));
}

TEST(CrashReportDeathTest, AnExceptionShowsItsTypeButNotItsText) {
  EXPECT_EXIT(crash_in_thread([] { throw std::runtime_error("a secret value"); }),
              KilledBySignal(SIGABRT),
              AllOf(HasSubstr("runtime_error"), HasSubstr("#0 "), Not(HasSubstr("secret"))));
}

void crash_with_a_full_pipe(void (*crash)()) {
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  const std::string filling(static_cast<size_t>(fcntl(ends[1], F_GETPIPE_SZ)), 'x');
  ASSERT_EQ(write(ends[1], filling.data(), filling.size()), std::ssize(filling));
  ASSERT_EQ(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
  crash_in_thread(crash);
}

TEST(CrashReportDeathTest, TheProcessEndsEvenIfNobodyReadsStderr) {
  EXPECT_EXIT(crash_with_a_full_pipe(write_to_a_protected_page), KilledBySignal(SIGSEGV), "");
  EXPECT_EXIT(crash_with_a_full_pipe(fail_a_check), KilledBySignal(SIGABRT), "");
  EXPECT_EXIT(crash_with_a_full_pipe([] { throw std::runtime_error(""); }), KilledBySignal(SIGABRT),
              "");
}

}  // namespace
}  // namespace keelson::os
