#include "shim/console/line_diff.h"

#include <algorithm>

// In dtl 1.20 this function is const but assigns a member, which Clang 19 rejects. The macro makes
// that const a part of the return type.
#define enableTrivial() \
  unused();             \
  auto enableTrivial()->Diff
#include <dtl/dtl.hpp>
#undef enableTrivial

namespace keelson::console {
namespace {

// Under a second. dtl bounds its own memory, by starting anew after two million steps.
constexpr int64_t kMaxDiffSteps = 20'000'000;
constexpr size_t kBytesPerDiffStep = 64;

// dtl cannot be interrupted. When the steps are used up, all lines compare as equal, which ends the
// search in one pass, with a result that is void.
struct CountingComparison {
  int64_t* steps_left = nullptr;

  bool impl(std::string_view a, std::string_view b) const {
    *steps_left -= static_cast<int64_t>(1 + std::min(a.size(), b.size()) / kBytesPerDiffStep);
    return *steps_left < 0 || a == b;
  }
};

void append_lines(std::vector<DiffLine>& out, DiffLine::Kind kind, TextLines lines) {
  for (const std::string_view line : lines) out.push_back({kind, line});
}

void append_edits(std::vector<DiffLine>& out, TextLines before, TextLines after) {
  using Sequence = std::vector<std::string_view>;
  int64_t steps_left = kMaxDiffSteps;
  dtl::Diff<std::string_view, Sequence, CountingComparison> diff(
      Sequence(before.begin(), before.end()), Sequence(after.begin(), after.end()),
      CountingComparison{&steps_left});
  diff.compose();
  if (steps_left < 0) {
    append_lines(out, DiffLine::Kind::kRemoved, before);
    append_lines(out, DiffLine::Kind::kAdded, after);
    return;
  }
  // dtl's own option to put removed lines first takes quadratic time.
  Sequence added;
  for (const auto& [line, edit] : diff.getSes().getSequence()) {
    if (edit.type == dtl::SES_ADD) {
      added.push_back(line);
    } else if (edit.type == dtl::SES_DELETE) {
      out.push_back({DiffLine::Kind::kRemoved, line});
    } else {
      append_lines(out, DiffLine::Kind::kAdded, added);
      added.clear();
      out.push_back({DiffLine::Kind::kSame, line});
    }
  }
  append_lines(out, DiffLine::Kind::kAdded, added);
}

}  // namespace

std::vector<DiffLine> diff_lines(TextLines before, TextLines after) {
  const size_t shorter = std::min(before.size(), after.size());
  size_t head = 0, tail = 0;
  while (head < shorter && before[head] == after[head]) ++head;
  while (head + tail < shorter && before.last(tail + 1)[0] == after.last(tail + 1)[0]) ++tail;
  std::vector<DiffLine> out;
  append_lines(out, DiffLine::Kind::kSame, before.first(head));
  append_edits(out, before.subspan(head, before.size() - head - tail),
               after.subspan(head, after.size() - head - tail));
  append_lines(out, DiffLine::Kind::kSame, before.last(tail));
  return out;
}

std::vector<DiffLine> skip_unchanged(std::span<const DiffLine> lines, size_t context,
                                     std::string_view pinned) {
  std::vector<DiffLine> out;
  for (size_t i = 0; i < lines.size(); ++i) {
    const size_t first = i - std::min(i, context), end = std::min(lines.size(), i + context + 1);
    const bool is_near =
        std::ranges::any_of(lines.subspan(first, end - first), &DiffLine::is_change);
    const bool is_pinned = !pinned.empty() && lines[i].text == pinned;
    if (is_near || is_pinned) {
      out.push_back(lines[i]);
    } else if (!out.empty() && out.back().kind == DiffLine::Kind::kSkipped) {
      ++out.back().skipped;
    } else {
      out.push_back({.kind = DiffLine::Kind::kSkipped, .skipped = 1});
    }
  }
  return out;
}

}  // namespace keelson::console
