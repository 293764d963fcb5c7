#include "backends/native/database/scrubber.h"

#include <algorithm>

#include "api/base/check.h"
#include "api/base/digest.h"

namespace keelson::native {

namespace {
// At most 10 MiB per second.
constexpr uint64_t kScrubStepBytes = uint64_t{2} << 20;
constexpr base::Duration kScrubStepInterval = std::chrono::milliseconds(200);
}  // namespace

absl::Status Scrubber::step(const DatabaseFile& file, base::MonotonicTime now) {
  KEELSON_CHECK(file.contents() != nullptr, "only a file with a checksum is scrubbed");
  if (file_.lock() != file.rows()) {
    file_ = file.rows();
    offset_ = 0;
    next_step_ = now + kPassInterval;
  }
  if (now < next_step_) return absl::OkStatus();
  if (offset_ == 0) {
    goal_ = file.contents()->pages.layout;
    offset_ = 2 * bbolt::kPageSize;
    sum_ = 0;
  }
  const uint64_t size = std::min(kScrubStepBytes, goal_.size() - offset_);
  std::string bytes;
  const base::IoError error = file.rows()->file().read_at(offset_, size, bytes);
  sum_ = base::crc32c(sum_, bytes);
  offset_ += size;
  const bool ends = !error.ok() || offset_ == goal_.size();
  next_step_ = now + (ends ? kPassInterval : kScrubStepInterval);
  if (!ends) return absl::OkStatus();
  offset_ = 0;
  if (!error.ok()) return error.status();
  return sum_ == goal_.sum ? absl::OkStatus() : absl::DataLossError("checksum mismatch");
}

}  // namespace keelson::native
