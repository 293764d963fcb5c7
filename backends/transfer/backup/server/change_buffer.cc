#include "backends/transfer/backup/server/change_buffer.h"

#include <algorithm>
#include <utility>

namespace keelson::backup {

namespace {

constexpr size_t kMaxStamps = 256 << 10;  // 8 MiB
// The apply thread waits while the lock is held, so long operations release it this often.
constexpr Revision kRevisionsPerLock = 256;

Revision revision_of_record(const model::RecordRef& record) {
  return record->mod();
}

}  // namespace

ChangeBuffer::ChangeBuffer(const base::Clock& clock, Limits limits, std::function<void()> on_filled)
    : clock_(clock), limits_(limits), on_filled_(std::move(on_filled)) {}

void ChangeBuffer::on_events(std::span<const model::RevisionEvents> batch, Revision published) {
  if (batch.empty()) return;
  const absl::Time now = wall_time(clock_);
  base::Lock lock(mutex_);
  const bool was_filled = bytes_ >= limits_.flush_bytes;
  add_stamp({batch.front().revision, now, now - confirmed_ <= Stamp::kExactWithin});
  for (const model::RevisionEvents& revision : batch) {
    for (const model::Event& event : revision.events) {
      bytes_ += event.record->footprint();
      records_.push_back(event.record);
    }
  }
  last_ = published;
  while (bytes_ > limits_.max_bytes) drop_before(records_.front()->mod() + 1);
  const bool filled = bytes_ >= limits_.flush_bytes;
  lock.unlock();
  if (filled && !was_filled) on_filled_();
}

void ChangeBuffer::on_reset(Revision published, Revision, bool went_back) {
  base::Lock lock(mutex_);
  if (!went_back && published == last_) return;
  records_.clear();
  bytes_ = 0;
  if (went_back) stamps_.clear();
  went_back_ = went_back_ || went_back;
  add_stamp({stamps_.empty() ? 0 : last_ + 1, wall_time(clock_), false});
  first_ = published + 1;
  last_ = published;
}

void ChangeBuffer::confirm(absl::Time time) {
  base::Lock lock(mutex_);
  confirmed_ = time;
}

bool ChangeBuffer::take_went_back() {
  base::Lock lock(mutex_);
  return std::exchange(went_back_, false);
}

void ChangeBuffer::add_stamp(const Stamp& stamp) {
  if (stamps_.size() == kMaxStamps) stamps_.pop_front();
  stamps_.push_back(stamp);
}

void ChangeBuffer::drop_before(Revision revision) {
  for (; !records_.empty() && records_.front()->mod() < revision; records_.pop_front())
    bytes_ -= records_.front()->footprint();
  first_ = std::max(first_, revision);
}

void ChangeBuffer::trim(Revision revision) {
  for (bool more = true; more;) {
    base::Lock lock(mutex_);
    const Revision end = std::min(revision, last_ + 1);
    drop_before(std::min(end, first_ + kRevisionsPerLock));
    const Revision stamp_end = std::min(end, first_);
    while (stamps_.size() > 1 && stamps_[1].revision <= stamp_end) stamps_.pop_front();
    more = first_ < end;
  }
}

size_t ChangeBuffer::bytes() const {
  base::Lock lock(mutex_);
  return bytes_;
}

Revision ChangeBuffer::last_revision() const {
  base::Lock lock(mutex_);
  return last_;
}

Revision ChangeBuffer::first_revision() const {
  base::Lock lock(mutex_);
  return first_;
}

bool ChangeBuffer::read(Revision from, Revision to, size_t max_bytes,
                        std::vector<model::RecordRef>& out) const {
  size_t bytes = 0;
  for (Revision next = from; next <= to && bytes <= max_bytes; next += kRevisionsPerLock) {
    base::Lock lock(mutex_);
    if (next < first_ || next > last_) return next > from;
    const Revision last = std::min(to, next + kRevisionsPerLock - 1);
    auto at = std::ranges::lower_bound(records_, next, {}, revision_of_record);
    for (; at != records_.end() && (*at)->mod() <= last; ++at) {
      if (bytes > max_bytes && (*at)->mod() != out.back()->mod()) break;
      bytes += (*at)->footprint();
      out.push_back(*at);
    }
  }
  return true;
}

std::vector<Stamp> ChangeBuffer::stamps(Revision from, Revision to) const {
  base::Lock lock(mutex_);
  auto at = std::ranges::upper_bound(stamps_, from, {}, &Stamp::revision);
  std::vector<Stamp> out;
  if (at != stamps_.begin()) {
    out.push_back(*std::prev(at));
  } else {
    out.push_back({from, stamps_.empty() ? wall_time(clock_) : at->time, false});
  }
  out.back().revision = from;
  for (; at != stamps_.end() && at->revision <= to; ++at) out.push_back(*at);
  return out;
}

}  // namespace keelson::backup
