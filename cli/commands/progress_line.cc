#include "cli/commands/progress_line.h"

#include <algorithm>

#include "cli/commands/output.h"

namespace keelson::cli {

ProgressLine::ProgressLine(const base::Clock& clock)
    : clock_(clock),
      terminal_(stderr_is_terminal()),
      interval_(terminal_ ? std::chrono::milliseconds(200) : std::chrono::seconds(5)),
      next_(clock.now() + interval_) {}

bool ProgressLine::due() {
  const base::MonotonicTime now = clock_.now();
  if (now < next_) return false;
  next_ = now + interval_;
  return true;
}

void ProgressLine::show(const std::string& line) {
  terminal_ ? rewrite_terminal_line(line) : print_message(line);
  shown_ = true;
}

std::string ProgressLine::bar(uint64_t done, uint64_t total) const {
  const uint64_t percent = std::min<uint64_t>(100, done * 100 / total);
  std::string out = " " + std::to_string(percent) + "%";
  if (!terminal_) return out;
  std::string filled(percent / 4, '#');
  filled.resize(25, ' ');
  return out + " [" + filled + "]";
}

void ProgressLine::end() {
  if (terminal_ && shown_) rewrite_terminal_line("");
  shown_ = false;
}

}  // namespace keelson::cli
