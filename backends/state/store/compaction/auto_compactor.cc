#include "backends/state/store/compaction/auto_compactor.h"

#include <algorithm>
#include <utility>

namespace keelson::store {
namespace {

constexpr base::Duration kLongestPause = std::chrono::hours(1);
constexpr int kLooksPerPause = 10;
constexpr base::Duration kRevisionPause = std::chrono::minutes(5);
// etcd spins at a period of some nanoseconds.
constexpr base::Duration kLeastInterval = std::chrono::milliseconds(10);

}  // namespace

AutoCompactor::AutoCompactor(Retention retention, bool shared)
    : retention_(retention), shared_(shared) {
  if (retention.revisions > 0) {
    pause_ = interval_ = kRevisionPause;
  } else if (retention.period > base::Duration(0)) {
    pause_ = std::min(retention.period, kLongestPause);
    interval_ = std::max(pause_ / kLooksPerPause, kLeastInterval);
    most_noted_ = static_cast<size_t>(retention.period / interval_) + 1;
  } else {
    next_ = {base::Duration::max()};
  }
}

Revision AutoCompactor::target(Revision current) const {
  return std::min(retention_.revisions > 0 ? current - retention_.revisions : noted_.front(),
                  current - retention_.min_revisions);
}

void AutoCompactor::note(Revision current) {
  if (most_noted_ == 0) return;
  noted_.push_back(current);
  if (noted_.size() <= most_noted_) return;
  last_target_ = target(current);
  noted_.pop_front();
}

// Whether somebody else has compacted since the last look, as far as this one would have then.
bool AutoCompactor::done_by_another(Revision compacted) {
  return std::exchange(compacted_, std::max(compacted_, compacted)) < compacted &&
         compacted >= last_target_;
}

std::optional<Revision> AutoCompactor::look(base::MonotonicTime now, const State& state) {
  next_ = now + interval_;
  if (!begun_) {
    begun_ = last_ = now;
    compacted_ = state.compacted;
    note(state.current);
    return std::nullopt;
  }
  const Revision revision = target(state.current);
  if (done_by_another(state.compacted) && shared_) last_ = now;
  if (retention_.revisions > 0) last_target_ = revision;
  note(state.current);
  if (!state.leads || under_way_ || revision <= 0 || revision == done_) return std::nullopt;
  const base::Duration longer = state.first ? base::Duration(0) : interval_;
  if (now - *begun_ < retention_.period + longer || now - last_ < pause_ + longer) {
    return std::nullopt;
  }
  under_way_ = revision;
  asked_ = now;
  return revision;
}

void AutoCompactor::finished(bool done) {
  const Revision revision = *std::exchange(under_way_, std::nullopt);
  if (!done) return;
  done_ = revision;
  compacted_ = std::max(compacted_, revision);
  last_ = asked_;
}

}  // namespace keelson::store
