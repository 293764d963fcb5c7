// The live half of the fanout: groups hand their blocks to watchers, streams are written and held
// back.
#include <algorithm>
#include <utility>

#include "api/base/check.h"
#include "shim/watch/fanout.h"
#include "shim/watch/previous_values.h"

namespace keelson::watch {

namespace {
// Copies the blocks [begin, end) into the message's head, or shares them as its tail.
void append_blocks(const Group& group, uint64_t begin, uint64_t end, bool copy,
                   base::Payload& message) {
  for (uint64_t i = begin; i < end; ++i) {
    const Block& block = group.block(i);
    if (copy) {
      message.head.append(block.bytes);
    } else if (i > begin && group.block(i - 1).chunk == block.chunk) {
      std::string_view& run = message.tail.back().bytes;
      run = std::string_view(run.data(), run.size() + block.bytes.size());
    } else {
      message.tail.push_back({block.chunk, block.bytes});
    }
  }
}
}  // namespace

void Fanout::attach(Watcher& watcher) {
  spread();  // blocks made so far are not for this watcher
  Group& group = groups_.get(watcher.range(), watcher.spec.view);
  watcher.state = Watcher::State::kLive;
  watcher.group = &group;
  watcher.slot = group.watchers.size();
  watcher.cursor = group.end_cursor();
  group.watchers.push_back(&watcher);
}

void Fanout::detach(Watcher& watcher) {
  spread();
  Group& group = *watcher.group;
  if (watcher.pending) caught_up(watcher);
  group.watchers.back()->slot = watcher.slot;
  group.watchers[watcher.slot] = group.watchers.back();
  group.watchers.pop_back();
  watcher.group = nullptr;
  if (group.watchers.empty()) groups_.remove(group);
}

void Fanout::to_history(Watcher& watcher, Revision at_least) {
  detach(watcher);
  watcher.next = std::max(watcher.next, at_least);
  watcher.state = Watcher::State::kHistory;
  watcher.stream->history.push_back(watcher);
  metrics_.slow_watchers.add(1);
  queue_history(*watcher.stream);
}

void Fanout::revision(const model::RevisionEvents& published) {
  if (published.revision <= revision_) return;
  const LoadedRevision loaded(published, groups_, store_);
  const model::RevisionEvents& events = loaded.events();
  for (size_t i = 0; i < events.events.size(); ++i) {
    const model::Event& event = events.events[i];
    groups_.match(event.record->key(), [&](Group& group) {
      if (!group.view().passes(event)) return;
      if (group.untouched()) touched_.push_back(&group);
      group.touch(static_cast<uint32_t>(i));
    });
  }
  std::vector<Watcher*> unserved;
  const size_t max_window = options_.max_window_bytes();
  for (Group* group : touched_) {
    size_t before = group->held_events();
    const std::optional<size_t> taken =
        group->close_block(events, max_window - std::min(max_window, window_), large_blocks_.get());
    if (!taken) {
      unserved.insert(unserved.end(), group->watchers.begin(), group->watchers.end());
      continue;
    }
    window_ += *taken;
    metrics_.pending_events.add(static_cast<int64_t>(group->held_events() - before));
    mark_dirty(*group);
  }
  touched_.clear();
  revision_ = events.revision;
  // The history waits for the disk and for memory on other threads, and reports what is corrupt.
  if (!unserved.empty()) spread();
  for (Watcher* watcher : unserved) {
    if (watcher->next <= revision_) to_history(*watcher, watcher->pending ? 0 : revision_);
  }
  if (window_ <= options_.window_bytes) return;
  // Whoever reads has taken everything after this; what remains is held by streams that do not.
  spread();
  flush_dirty();
  if (window_ > options_.window_bytes) shed_laggards(0);
}

void Fanout::mark_dirty(Group& group) {
  if (group.dirty) return;
  group.dirty = true;
  group.first_dirty = group.end_cursor() - 1;
  dirty_groups_.push_back(&group);
}

void Fanout::spread() {
  for (Group* group : dirty_groups_) {
    group->dirty = false;
    Revision first = group->block(group->first_dirty).revision;
    for (Watcher* watcher : group->watchers) {
      if (watcher->next > revision_) {  // it begins later still
        watcher->cursor = group->end_cursor();
        continue;
      }
      Stream& stream = *watcher->stream;
      if (!watcher->pending) {
        watcher->pending = true;
        watcher->next = std::max(watcher->next, first);
        ++group->behind;
        stream.pending.push_back(*watcher);
      }
      if (!stream.in_dirty && !stream.in_blocked) {
        stream.in_dirty = true;
        dirty_.push_back(&stream);
      }
    }
    if (group->behind == 0) release(*group);
  }
  dirty_groups_.clear();
}

void Fanout::caught_up(Watcher& watcher) {
  Group& group = *watcher.group;
  watcher.cursor = group.end_cursor();
  watcher.pending = false;
  watcher.stream->pending.erase(watcher);
  if (--group.behind == 0) release(group);
}

void Fanout::release(Group& group) {
  metrics_.pending_events.add(-static_cast<int64_t>(group.held_events()));
  window_ -= group.release();
}

void Fanout::flush_dirty() {
  for (Stream* stream : dirty_) {
    stream->in_dirty = false;
    flush(*stream);
  }
  dirty_.clear();
}

void Fanout::flush(Stream& stream) {
  while (!stream.pending.empty()) {
    if (!room(stream)) return block(stream);
    send_blocks(*stream.pending.front());
  }
}

void Fanout::send_blocks(Watcher& watcher) {
  Group& group = *watcher.group;
  uint64_t begin = watcher.cursor, end = group.end_cursor();
  while (begin < end && group.block(begin).revision < watcher.next) ++begin;
  size_t bytes = 0, events = 0;
  uint64_t at = begin;
  for (; at < end; ++at) {
    const Block& block = group.block(at);
    if (events != 0 && bytes + block.bytes.size() > options_.message_bytes) break;
    bytes += block.bytes.size();
    events += block.events;
  }
  if (events != 0) {
    const Block& last = group.block(at - 1);
    watcher.next = last.revision + 1;
    if (watcher.spec.fragment && events > 1 && bytes + 64 >= options_.fragment_bytes) {
      send_fragments(watcher, {last.chunk, last.bytes}, events);
    } else {
      const bool copy = bytes <= options_.copy_bytes;
      base::Payload message = start_message(watcher, false, copy ? bytes : 0);
      append_blocks(group, begin, at, copy, message);
      sent(watcher, std::move(message), events);
    }
  }
  watcher.cursor = at;
  if (at == end) caught_up(watcher);
}

// Every message with events begins here, which enforces rule 11: the watcher is owed nothing below
// `next`. REQUIRES: `next` has been moved past the events of the message.
base::Payload Fanout::start_message(const Watcher& watcher, bool fragment,
                                    size_t copied_bytes) const {
  const Revision complete_through = watcher.next - 1;
  base::Payload message;
  message.head.reserve(64 + copied_bytes);
  heads_.append(complete_through, {.watch_id = watcher.spec.id, .fragment = fragment},
                message.head);
  return message;
}

// REQUIRES: `block` holds the events of the revision before the watcher's `next`.
void Fanout::send_fragments(Watcher& watcher, const base::Slice& block, size_t events) {
  const size_t head_bytes = start_message(watcher, true, 0).size();
  const std::vector<std::string_view> runs =
      split_block(block.bytes, head_bytes, options_.fragment_bytes);
  for (size_t i = 0; i < runs.size(); ++i) {
    const bool more_follow = i + 1 < runs.size();
    base::Payload message = start_message(watcher, more_follow, 0);
    message.tail.push_back({block.owner, runs[i]});
    sent(watcher, std::move(message), i == 0 ? events : 0);
  }
}

void Fanout::sent(Watcher& watcher, base::Payload message, size_t events) {
  watcher.sent_since_tick = true;
  ++sent_;
  ++turn_.messages;
  turn_.events += events;
  metrics_.events.add(events);
  watcher.stream->sink->send(std::move(message));
}

bool Fanout::room(Stream& stream) {
  size_t now = stream.sink->queued_bytes();
  queued_ += now - stream.queued;
  stream.queued = now;
  return now < options_.limit_when_crowded(options_.stream_queue_bytes, queued_);
}

void Fanout::block(Stream& stream) {
  if (stream.in_blocked) return;
  stream.in_blocked = true;
  blocked_.push_back(&stream);
  poll_ = options_.poll_shortest;
  next_poll_ = now_ + poll_;
}

void Fanout::unblock(Stream& stream) {
  stream.in_blocked = false;
  std::erase(blocked_, &stream);
  if (!stream.pending.empty() && !stream.in_dirty) {
    stream.in_dirty = true;
    dirty_.push_back(&stream);
  }
  queue_history(stream);
}

// The transport tells when a long queue has drained, but not when one that was cut short by
// crowding has; so blocked streams are looked at, ever less often while nothing moves.
void Fanout::poll_blocked() {
  if (blocked_.empty() || now_ < next_poll_) return;
  if (queued_ > options_.all_queues_bytes) measure_queues();
  std::vector<Stream*> free;
  for (Stream* stream : blocked_) {
    if (room(*stream)) free.push_back(stream);
  }
  for (Stream* stream : free) unblock(*stream);
  poll_ = free.empty() ? std::min(2 * poll_, options_.poll_longest) : options_.poll_shortest;
  next_poll_ = now_ + poll_;
}

void Fanout::measure_queues() {
  for (auto& [id, stream] : streams_) room(*stream);
}

void Fanout::shed_laggards(size_t lag_limit) {
  std::vector<Watcher*> lagging;
  for (Stream* stream : blocked_) {
    for (Watcher* w = stream->pending.front(); w; w = w->list_after) {
      if (w->group->held_bytes() > lag_limit) lagging.push_back(w);
    }
  }
  for (Watcher* watcher : lagging) to_history(*watcher, 0);
}

}  // namespace keelson::watch
