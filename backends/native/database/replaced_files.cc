#include "backends/native/database/replaced_files.h"

#include <chrono>

namespace keelson::native {

using OtherHandles = base::File::OtherHandles;

bool ReplacedFiles::free_unused(base::MonotonicTime now, bool short_of_space) {
  // For an open() that looked up the name just before the file was replaced.
  constexpr base::Duration kLateOpenTime = std::chrono::seconds(1);
  bool truncated_open_file = false;
  std::erase_if(files_, [&](const Replaced& each) {
    if (each.rows.use_count() > 1) return false;
    const OtherHandles others = each.rows->file().other_handles();
    if (others == OtherHandles::kUnknown) return true;  // the last close frees the space
    const bool may_be_read = others == OtherHandles::kSome || now - each.since < kLateOpenTime;
    if (may_be_read && !short_of_space) return false;
    truncated_open_file = truncated_open_file || others == OtherHandles::kSome;
    base::free_in_steps(each.rows->file());
    return true;
  });
  return truncated_open_file;
}

void ReplacedFiles::close_now(bool even_if_open) {
  std::erase_if(files_, [&](const Replaced& each) {
    return each.rows.use_count() == 1 &&
           (even_if_open || each.rows->file().other_handles() != OtherHandles::kSome);
  });
}

}  // namespace keelson::native
