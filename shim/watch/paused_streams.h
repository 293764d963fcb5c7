// The streams whose sinks have paused their reading of history. Their live watches go on. For the
// hub's thread only.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "shim/watch/stream.h"

namespace keelson::watch {

class PausedStreams {
 public:
  // Counts the bytes of past events that were sent.
  void pace(const Watcher& watcher, size_t bytes, base::MonotonicTime now) {
    Stream& stream = *watcher.stream;
    if (!stream.history_paused && !stream.history.any_marked()) stream.total_pause = {};
    // Later events are not paced, or a watch might never catch up with the writes.
    if (watcher.next > watcher.created_at || stream.total_pause >= kMaxPause) return;
    const base::Duration pause =
        std::min(stream.sink->pace_history(bytes), kMaxPause - stream.total_pause);
    stream.total_pause += pause;
    if (pause > base::Duration(0) && !std::exchange(stream.history_paused, true))
      until_.emplace(now + pause, &stream);
  }
  // A stream whose pause is over, or null.
  Stream* resume(base::MonotonicTime now) {
    if (until_.empty() || until_.begin()->first > now) return nullptr;
    Stream* stream = until_.extract(until_.begin()).mapped();
    stream->history_paused = false;
    stream->history.mark_all();  // the total stands until these have caught up
    return stream;
  }
  // Before the stream is destroyed.
  void remove(const Stream& stream) {
    if (!stream.history_paused) return;
    std::erase_if(until_, [&](const auto& each) { return each.second == &stream; });
  }
  // The end of the first pause, unless `deadline` is earlier.
  std::optional<base::MonotonicTime> earliest(std::optional<base::MonotonicTime> deadline) const {
    if (until_.empty()) return deadline;
    return std::min(until_.begin()->first, deadline.value_or(until_.begin()->first));
  }

 private:
  // A watch that a compaction overtakes makes its client list again, which costs more.
  static constexpr base::Duration kMaxPause = std::chrono::seconds(1);

  std::multimap<base::MonotonicTime, Stream*> until_;
};

}  // namespace keelson::watch
