#include "backends/native/database/scrubber.h"

#include <string>
#include <utility>

#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::native {

namespace {
// At most 10 MiB per second.
constexpr uint64_t kScrubStepBytes = uint64_t{2} << 20;
constexpr base::Duration kScrubStepInterval = std::chrono::milliseconds(200);
constexpr base::Duration kScrubRereadDelay = std::chrono::seconds(1);
constexpr base::Duration kScrubRetryDelay = std::chrono::seconds(10);

absl::Status verify(base::File& file, const bbolt::Child& page) {
  std::string image;
  // Twice, since a read may fail for a moment.
  return bbolt::read_page(file, page, image).ok() ? absl::OkStatus()
                                                  : bbolt::read_page(file, page, image);
}

absl::Status verify_small_buckets(base::File& file, const bbolt::FileState& pages) {
  for (const bbolt::Child& page : pages.root_pages) KEELSON_RETURN_IF_ERROR(verify(file, page));
  for (const auto& [name, bucket] : pages.buckets) {
    for (const auto& leaf : bucket.leaves) KEELSON_RETURN_IF_ERROR(verify(file, leaf.place));
    for (const bbolt::Child& page : bucket.other_pages) KEELSON_RETURN_IF_ERROR(verify(file, page));
  }
  return absl::OkStatus();
}
}  // namespace

void Scrubber::begin_pass(const DatabaseFile& file, base::MonotonicTime at) {
  file_ = file.rows();
  level_ = next_ = 0;
  next_step_ = at;
}

absl::StatusOr<bool> Scrubber::verify_some(const DatabaseFile& file) {
  const bbolt::FileState& pages = file.contents()->pages;
  uint64_t bytes = 0;
  for (const auto& levels = pages.large.levels(); level_ < levels.size(); ++level_, next_ = 0) {
    while (next_ < levels[level_].size()) {
      if (bytes >= kScrubStepBytes) return false;
      const bbolt::Child& page = levels[level_][next_];
      KEELSON_RETURN_IF_ERROR(verify(file.rows()->file(), page));
      ++next_;
      bytes += page.pages * bbolt::kPageSize;
    }
  }
  KEELSON_RETURN_IF_ERROR(verify_small_buckets(file.rows()->file(), pages));
  return true;
}

absl::StatusOr<bool> Scrubber::step(const DatabaseFile& file, base::MonotonicTime now) {
  KEELSON_CHECK(file.contents() != nullptr, "only a file with checksums is scrubbed");
  if (file_.lock() != file.rows()) begin_pass(file, now + kPassInterval);
  if (now < next_step_) return false;
  next_step_ = now + kScrubStepInterval;
  absl::StatusOr<bool> ended = verify_some(file);
  const bool failed_before = std::exchange(failed_, !ended.ok());
  if (!ended.ok() && !failed_before) {
    file.rows()->file().forget_cached();
    next_step_ = now + kScrubRereadDelay;
    return false;
  }
  if (!ended.ok() || *ended)
    begin_pass(file, now + (ended.ok() ? kPassInterval : kScrubRetryDelay));
  return ended;
}

}  // namespace keelson::native
