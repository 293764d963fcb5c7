// Progress: on request and on an interval. Sources: etcd 3.7.4's watchable_store progressIfSync and
// the send loop's ticker; what differs is that a request on a stream that is not synced is answered
// once it is, instead of never.
#include <algorithm>

#include "api/base/injected_bug.h"
#include "shim/watch/fanout.h"

namespace keelson::watch {

namespace {
// While every revision has to wait for the disk, a watcher may never reach the newest one. So a
// stream's only watcher reports progress from the history, once that is far enough. Otherwise 0.
Revision history_progress(const Stream& stream) {
  const Watcher* only = stream.watchers.size() == 1 ? stream.history.front() : nullptr;
  if (only == nullptr || only->next <= std::max(*stream.progress_target, only->begins)) return 0;
  return only->next - 1;
}
}  // namespace

// etcd's condition for one watcher: in the synced group and begun.
bool Fanout::synced(const Watcher& watcher) const {
  return watcher.state == Watcher::State::kLive && !watcher.pending && watcher.begins <= revision_;
}

void Fanout::progress(StreamId id, Revision now) {
  Stream* stream = find(id);
  if (!stream) return;
  if (!stream->progress_target) progress_.push_back(stream);
  // Never below what the client may have seen elsewhere: it asks because it read that revision.
  stream->progress_target = now;
}

bool Fanout::owes_progress(StreamId id) {
  if (progress_.empty()) return false;
  const Stream* stream = find(id);
  return stream && stream->progress_target;
}

void Fanout::settle_progress(StreamId id) {
  Stream* stream = find(id);
  if (!stream || !stream->progress_target) return;
  spread();
  flush(*stream);
  if (!answer_progress(*stream)) return;
  stream->progress_target.reset();
  std::erase(progress_, stream);
}

bool Fanout::answer_progress(Stream& stream) {
  if (const Revision reached = history_progress(stream); reached != 0) {
    answer(stream, reached, {.watch_id = kNoWatchId});
    return true;
  }
  const bool drained = stream.pending.empty() && stream.history.empty();
  const bool complete = revision_ >= *stream.progress_target && drained;
  if (!complete && !KEELSON_INJECTED(options_.progress_ahead)) return false;
  auto& ahead = stream.ahead;
  while (!ahead.empty() && *ahead.begin() <= revision_) ahead.erase(ahead.begin());
  // A watch that ended by compaction, or that has not begun, silences the stream, as in etcd.
  const bool all = stream.ended == 0 && ahead.empty() && !stream.watchers.empty();
  const Revision told = std::max(revision_, *stream.progress_target);
  if (all) answer(stream, told, {.watch_id = kNoWatchId});
  return true;
}

void Fanout::answer_progress_requests() {
  std::erase_if(progress_, [this](Stream* stream) {
    if (!answer_progress(*stream)) return false;
    stream->progress_target.reset();
    return true;
  });
}

// etcd's ticker runs from the opening of the stream; ours keeps that phase but runs only for
// streams that need it.
void Fanout::watch_ticks(Stream& stream) {
  if (stream.in_notify) return;
  stream.in_notify = true;
  if (stream.next_tick <= now_) {
    stream.next_tick =
        stream.next_tick + stream.tick * ((now_ - stream.next_tick) / stream.tick + 1);
  }
  notify_.push_back(&stream);
  next_tick_ = next_tick_ ? std::min(*next_tick_, stream.next_tick) : stream.next_tick;
}

void Fanout::tick() {
  if (!next_tick_ || now_ < *next_tick_) return;
  next_tick_.reset();
  for (Stream* stream : notify_) {
    if (now_ >= stream->next_tick) {
      tick_stream(*stream);
      stream->next_tick = std::max(stream->next_tick + stream->tick, now_);
    }
    next_tick_ = next_tick_ ? std::min(*next_tick_, stream->next_tick) : stream->next_tick;
  }
}

void Fanout::tick_stream(Stream& stream) {
  // Rule 8. A client that does not read what is queued learns nothing from more of it.
  if (!room(stream)) return;
  const size_t messages = turn_.messages;
  for (auto& [id, watcher] : stream.watchers) {
    if (!watcher->spec.progress_notify) continue;
    if (!watcher->sent_since_tick && synced(*watcher)) {
      answer(stream, revision_, {.watch_id = id});
    }
    watcher->sent_since_tick = false;
  }
  turn_.messages = messages;  // they count as one tick
  ++turn_.ticks;
}

}  // namespace keelson::watch
