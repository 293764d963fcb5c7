// Compares two texts line by line, for the console and `keelson history --diff`. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace keelson::console {

using TextLines = std::span<const std::string_view>;

struct DiffLine {
  enum class Kind : uint8_t { kSame, kRemoved, kAdded, kSkipped };

  Kind kind = Kind::kSame;
  std::string_view text = {};
  size_t skipped = 0;  // how many unchanged lines a kSkipped stands for

  bool is_change() const { return kind == Kind::kRemoved || kind == Kind::kAdded; }
};

// All lines of both texts in their order, and in each change the removed ones first. With up to
// about 1,000 changed lines, no diff is shorter. The work is bounded: of two long texts that differ
// in many thousands of lines, all from the first to the last difference is shown as replaced.
std::vector<DiffLine> diff_lines(TextLines before, TextLines after);

// Puts a kSkipped in place of the lines that are more than `context` lines away from any change,
// except those whose text is `pinned`, unless that is empty.
std::vector<DiffLine> skip_unchanged(std::span<const DiffLine> lines, size_t context,
                                     std::string_view pinned = {});

}  // namespace keelson::console
