#include "backends/native/database/database_copy.h"

#include "api/base/check.h"

namespace keelson::native {

namespace {
// The last round follows one that has added less than this, or so many others.
constexpr uint64_t kCaughtUpBytes = uint64_t{16} << 20;
constexpr int kMaxRounds = 8;
}  // namespace

DatabaseCopy::DatabaseCopy(std::unique_ptr<DatabaseFile> file, Source pinned,
                           std::shared_ptr<const crypt::Keys> keys, std::optional<RoomToLeave> room,
                           const base::Clock& clock)
    : file_(std::move(file)),
      pinned_(std::move(pinned)),
      keys_(std::move(keys)),
      paced_(file_->rows()->file(), kSyncEvery, std::move(room), &clock) {
  file_->set_contents(FileContents());
  transaction_.emplace(*file_, *pinned_, keys_, paced_);
}

StepResult DatabaseCopy::step(uint64_t max_bytes, uint32_t log_crc) {
  KEELSON_CHECK(!between_rounds(), "a round has begun");
  StepResult result = transaction_->step(last_round_ ? UINT64_MAX : max_bytes, log_crc);
  KEELSON_CHECK(result.outcome != Outcome::kNeedsRewrite, "no pinned row is removed");
  if (!result.done()) return result;
  transaction_.reset();
  const uint64_t before = std::exchange(size_, file_->contents()->pages.layout.size());
  last_round_ = ++round_ > kMaxRounds || size_ - before < kCaughtUpBytes;
  return result;
}

void DatabaseCopy::catch_up_with(Source newer) {
  KEELSON_CHECK(between_rounds(), "one round at a time");
  newest_ = std::move(newer);
  transaction_.emplace(*file_, *newest_, keys_, paced_);
}

}  // namespace keelson::native
