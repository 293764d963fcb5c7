// The catching-up half of the fanout: watchers that start in the past or fell behind read the
// store's history in small steps between live deliveries. A step that would wait for the disk or
// for memory runs on a thread of the store, and holds up only its own stream's history.
#include <algorithm>
#include <memory>
#include <utility>

#include "api/base/check.h"
#include "shim/watch/fanout.h"

namespace keelson::watch {

namespace {
constexpr size_t kMostEvents = 4096;

bool is_permanent(model::Error error) {
  return error == model::Error::kValueUnreadable || error == model::Error::kResponseExceedsMemory;
}

// The encoded size and the number of the events that pass the view.
std::pair<size_t, size_t> measure(const model::RevisionEvents& revision, const View& view) {
  size_t size = 0, count = 0;
  for (const model::Event& event : revision.events) {
    if (view.passes(event)) size += event_size(event, view.prev_kv), ++count;
  }
  return {size, count};
}

void append_events(const model::RevisionEvents& revision, const View& view, size_t size,
                   std::string& out) {
  out.resize(out.size() + size);
  char* at = out.data() + out.size() - size;
  for (const model::Event& event : revision.events) {
    if (view.passes(event)) at = put_event(at, event, view.prev_kv);
  }
}
}  // namespace

void Fanout::queue_history(Stream& stream) {
  if (stream.in_history || !stream.may_read_history()) return;
  stream.in_history = true;
  history_.push_back(&stream);
}

void Fanout::history_round() {
  for (size_t steps = 0; steps < options_.history_steps && !history_.empty(); ++steps) {
    Stream& stream = *history_.front();
    history_.pop_front();
    stream.in_history = false;
    if (stream.in_blocked || stream.history.empty()) continue;
    if (!room(stream)) {
      block(stream);
      continue;
    }
    Watcher& watcher = stream.history.rotate();
    history_step(watcher);
    queue_history(stream);
  }
}

void Fanout::history_step(Watcher& watcher) {
  const size_t limit = options_.limit_when_crowded(options_.message_bytes, queued_);
  const size_t events = std::clamp<size_t>(limit / watcher.mean_event_bytes, 1, kMostEvents);
  const model::HistoryRequest request{watcher.next,    revision_,
                                      watcher.range(), watcher.spec.view.prev_kv,
                                      events,          options_.history_revisions};
  const model::HistoryChunk chunk = store_.history_now(request);
  if (chunk.error == model::Error::kValueEvicted) return read_from_disk(watcher, request);
  take_history(watcher, chunk);
}

void Fanout::read_from_disk(Watcher& watcher, model::HistoryRequest request) {
  Stream& stream = *watcher.stream;
  stream.reads_history = true;
  stream.history_reader = &watcher;
  auto spec = std::make_unique<const WatchSpec>(watcher.spec);  // the watcher may end meanwhile
  request.range = {spec->key, spec->end};
  store_.history_from_disk(
      request, [id = stream.id, spec = std::move(spec),
                done = on_history_read](model::HistoryChunk chunk) { done(id, std::move(chunk)); });
}

void Fanout::history_read(StreamId id, const model::HistoryChunk& chunk) {
  Stream* stream = find(id);
  if (stream == nullptr) return;
  stream->reads_history = false;
  if (Watcher* watcher = std::exchange(stream->history_reader, nullptr))
    take_history(*watcher, chunk);
  queue_history(*stream);
}

void Fanout::take_history(Watcher& watcher, const model::HistoryChunk& chunk) {
  const size_t limit = options_.limit_when_crowded(options_.message_bytes, queued_);
  if (chunk.error == model::Error::kCompacted) {
    return end_by_compaction(watcher, store_.compacted_revision());
  }
  if (is_permanent(chunk.error))
    return cancel(watcher.stream->id, watcher.spec.id, model::text_of(chunk.error));
  // The store is busy or loading a snapshot. Blocked streams are polled, so the watcher tries
  // again.
  if (chunk.error != model::Error::kNone) return block(*watcher.stream);
  // The store may have gone back in time under us; then word of it is in the inbox.
  if (chunk.next <= watcher.next) return;
  send_history(watcher, chunk, limit);
  if (watcher.next <= revision_) return;
  watcher.stream->history.erase(watcher);
  metrics_.slow_watchers.add(-1);
  attach(watcher);
}

// Sends the chunk's events, whole revisions at a time, up to `limit` bytes, and moves the watcher's
// `next` past them.
void Fanout::send_history(Watcher& watcher, const model::HistoryChunk& chunk, size_t limit) {
  const View& view = watcher.spec.view;
  std::string unsent;
  size_t unsent_events = 0, bytes = 0, events = 0;
  const auto take_unsent = [&] {
    const auto block = base::share_reserved(std::exchange(unsent, {}), chunk.memory);
    return base::Slice{block, *block};
  };
  const auto flush = [&] {
    if (unsent_events == 0) return;
    base::Payload message = start_message(watcher, false, 0);
    message.tail.push_back(take_unsent());
    sent(watcher, std::move(message), std::exchange(unsent_events, 0));
  };
  for (const model::RevisionEvents& revision : chunk.revisions) {
    const auto [size, count] = measure(revision, view);
    if (count == 0) continue;
    if (bytes != 0 && bytes + size > limit) return flush();
    const bool needs_fragments =
        watcher.spec.fragment && count > 1 && size + 64 >= options_.fragment_bytes;
    if (needs_fragments) flush();
    append_events(revision, view, size, unsent);
    watcher.next = revision.revision + 1;
    if (needs_fragments) {
      send_fragments(watcher, take_unsent(), count);
    } else {
      unsent_events += count;
    }
    bytes += size;
    events += count;
    watcher.mean_event_bytes = std::max<size_t>(bytes / events, 16);
  }
  // The rest of what was scanned has nothing for this watcher.
  watcher.next = std::min(chunk.next, revision_ + 1);
  flush();
}

}  // namespace keelson::watch
