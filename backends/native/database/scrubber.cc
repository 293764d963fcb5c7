#include "backends/native/database/scrubber.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::native {

namespace {
// With five steps a second, at most 10 MiB and 160 reads.
constexpr uint64_t kScrubStepBytes = uint64_t{2} << 20, kMinBytesPerRead = uint64_t{64} << 10;
constexpr base::Duration kScrubRereadDelay = std::chrono::seconds(1);
constexpr base::Duration kScrubRetryDelay = std::chrono::seconds(10);

// The system's cache would hide a bad block until the next reboot. Its good copy stays there for
// the rewrite.
absl::Status verify_once(base::File& file, const bbolt::Child& page) {
  std::string image;
  KEELSON_RETURN_IF_ERROR(
      file.read_uncached(page.page * bbolt::kPageSize, page.pages * bbolt::kPageSize, image));
  return bbolt::check_page(page, image);
}

// Twice, since a read may fail for a moment.
absl::Status verify(base::File& file, const bbolt::Child& page) {
  return verify_once(file, page).ok() ? absl::OkStatus() : verify_once(file, page);
}

std::vector<const bbolt::Child*> pages_of_small_buckets(const bbolt::FileState& pages) {
  std::vector<const bbolt::Child*> out;
  for (const bbolt::Child& page : pages.root_pages) out.push_back(&page);
  for (const auto& [name, bucket] : pages.buckets) {
    for (const auto& leaf : bucket.leaves) out.push_back(&leaf.place);
    for (const bbolt::Child& page : bucket.other_pages) out.push_back(&page);
  }
  return out;
}
}  // namespace

void Scrubber::begin_pass(const DatabaseFile& file, base::MonotonicTime at) {
  file_ = file.rows();
  level_ = next_ = 0;
  next_step_ = at;
}

absl::StatusOr<bool> Scrubber::verify_some(const DatabaseFile& file) {
  const bbolt::FileState& pages = file.contents()->pages;
  const auto& levels = pages.large.levels();
  uint64_t bytes = 0;
  for (; level_ <= levels.size(); ++level_, next_ = 0) {
    const bool large = level_ < levels.size();
    const auto others = large ? std::vector<const bbolt::Child*>() : pages_of_small_buckets(pages);
    for (; next_ < (large ? levels[level_].size() : others.size()); ++next_) {
      if (bytes >= kScrubStepBytes) return false;
      const bbolt::Child& page = large ? levels[level_][next_] : *others[next_];
      KEELSON_RETURN_IF_ERROR(verify(file.rows()->file(), page));
      bytes += std::max(page.pages * bbolt::kPageSize, kMinBytesPerRead);
    }
  }
  return true;
}

absl::StatusOr<bool> Scrubber::step(const DatabaseFile& file, base::MonotonicTime now) {
  KEELSON_CHECK(file.contents() != nullptr, "only a file with checksums is scrubbed");
  if (file_.lock() != file.rows()) begin_pass(file, now + kPassInterval);
  if (now < next_step_) return false;
  absl::StatusOr<bool> ended = verify_some(file);
  const bool failed_before = std::exchange(failed_, !ended.ok());
  if (!ended.ok() && !failed_before) {
    next_step_ = now + kScrubRereadDelay;
    return false;
  }
  if (!ended.ok() || *ended)
    begin_pass(file, now + (ended.ok() ? kPassInterval : kScrubRetryDelay));
  return ended;
}

}  // namespace keelson::native
