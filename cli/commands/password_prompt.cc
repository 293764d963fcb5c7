#include "cli/commands/password_prompt.h"

#include <termios.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

#include "api/base/utf8.h"
#include "cli/commands/output.h"

namespace keelson::cli {

namespace {

constexpr size_t kMaxPasswordBytes = 4096;  // a terminal's longest line

absl::StatusOr<std::string> read_password_line(int interrupt) {
  std::string line;
  for (int c = std::getchar(); c != EOF && c != '\n'; c = std::getchar()) {
    if (c == interrupt) return absl::CancelledError("interrupted");
    if (line.size() == kMaxPasswordBytes) return usage_error("the password on stdin is too long");
    line.push_back(static_cast<char>(c));
  }
  if (line.ends_with('\r')) line.pop_back();
  if (!base::is_utf8(line)) return usage_error("the password contains invalid UTF-8");
  return line;
}

absl::StatusOr<std::string> read_password(const std::string& prompt) {
  termios saved{};
  if (tcgetattr(STDIN_FILENO, &saved) != 0) return read_password_line(EOF);
  // Ctrl-C ends the line instead of the process, which would leave the terminal without echo.
  termios hidden = saved;
  hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO | ISIG);
  hidden.c_cc[VEOL] = saved.c_cc[VINTR];
  if (tcsetattr(STDIN_FILENO, TCSANOW, &hidden) != 0) {
    return absl::FailedPreconditionError(
        "cannot turn the terminal's echo off; set ETCDCTL_PASSWORD");
  }
  print_to_stderr(prompt);
  absl::StatusOr<std::string> line = read_password_line(saved.c_cc[VINTR]);
  tcsetattr(STDIN_FILENO, TCSANOW, &saved);
  print_to_stderr("\n");
  return line;
}

}  // namespace

absl::Status prompt_for_password(ClientFlags& flags, const std::string& prompt) {
  if (!std::exchange(flags.prompt, false)) return absl::OkStatus();
  KEELSON_ASSIGN_OR_RETURN(flags.credentials.password, read_password(prompt));
  return absl::OkStatus();
}

}  // namespace keelson::cli
