#include "backends/transfer/objects/retry.h"

namespace keelson::objects {

namespace {
constexpr int kMaxAttempts = 5;
constexpr base::Duration kFirstBackoff = std::chrono::milliseconds(200);
constexpr base::Duration kRetryWindow = std::chrono::seconds(30);
}  // namespace

Retry::Retry(HttpTransport& transport, const base::Clock& clock, uint64_t seed)
    : transport_(transport), clock_(clock), random_(seed), started_(clock.now()) {}

bool Retry::again(const absl::Status& status) {
  if (!absl::IsUnavailable(status) || ++attempts_ >= kMaxAttempts) return false;
  // A large part on a slow link can use up the window in its first attempt.
  if (attempts_ > 1 && clock_.now() - started_ >= kRetryWindow) return false;
  const base::Duration half = kFirstBackoff * (1 << (attempts_ - 1)) / 2;
  transport_.pause(half + base::Duration(random_.below(half.count())));
  return true;
}

void Retry::reset() {
  attempts_ = 0;
  started_ = clock_.now();
}

}  // namespace keelson::objects
