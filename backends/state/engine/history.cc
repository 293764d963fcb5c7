// Past events for watches, read from the revision log.
#include <algorithm>

#include "backends/state/engine/state_machine.h"

namespace keelson::engine {

using model::Record;

namespace {
// A chunk ends at the next revision once it has read this much from disk.
constexpr int64_t kMaxLoadedHistoryBytes = int64_t{1} << 20;

// What a watcher is told as the version before: the live one at the revision before this change, if
// that is still readable.
const Record* previous_version(const Record& record, Revision compact) {
  if (record.mod() - 1 < compact) return nullptr;
  if (!record.tombstone() && record.create() == record.mod()) return nullptr;
  const Record* previous = record.previous();
  while (previous != nullptr && previous->mod() == record.mod()) previous = previous->previous();
  return previous != nullptr && !previous->tombstone() ? previous : nullptr;
}

// The sizes of a chunk's records.
struct ChunkBytes {
  int64_t evicted = 0;   // of values that have to be loaded
  int64_t revision = 0;  // of the encoded events of the current revision
  int64_t largest_revision = 0;

  model::RecordRef add(const Record* record) {
    if (record == nullptr) return {};
    if (record->evicted()) evicted += static_cast<int64_t>(record->value_size());
    revision += static_cast<int64_t>(record->frame_size() + sizeof(model::Event));
    largest_revision = std::max(largest_revision, revision);
    return share_record(*record);
  }
};

// The hub encodes a small message's worth of a chunk, or one whole revision.
void load_values(std::vector<model::Event>& events, const ChunkBytes& bytes, ValueLoader& values) {
  const bool large = bytes.largest_revision > kMaxLoadedHistoryBytes / 2;
  if (!values.reserve(bytes.largest_revision + (large ? bytes.evicted : 0))) return;
  for (model::Event& event : events) {
    for (model::RecordRef* record : {&event.record, &event.previous}) {
      if (*record && (*record)->evicted()) *record = values.share(**record);
    }
  }
}

// REQUIRES: `now` is pinned.
model::HistoryChunk read_history(const View& now, const model::HistoryRequest& request,
                                 ValueLoader& values) {
  const auto& [from, last, range, with_previous, max_events, max_revisions] = request;
  model::HistoryChunk chunk;
  chunk.next = from;
  if (from < now.state.compact) {
    chunk.error = model::Error::kCompacted;
    return chunk;
  }
  const Revision to = std::min(last, now.state.revision);
  struct Bounds {
    Revision revision;
    size_t first, end;
  };
  std::vector<Bounds> bounds;
  size_t scanned = 0;
  ChunkBytes bytes;
  Revision current = from - 1;  // the revision being looked at
  const LogView& log = now.log;
  LogPosition at = log.lower(from);
  for (; !log.at_end(at); at = at.entry + 1 == log.entries(at.segment)
                                   ? LogPosition{at.segment + 1, 0}
                                   : LogPosition{at.segment, at.entry + 1}) {
    const LogSegment& segment = log[at.segment];
    Revision main = segment.main(at.entry);
    if (main > to) break;
    if (main != current) {
      if (scanned >= max_revisions || (chunk.events.size() >= max_events && scanned > 0)) break;
      if (bytes.evicted >= kMaxLoadedHistoryBytes) break;
      bytes.revision = 0;
      current = main;
      ++scanned;
    }
    Record* record = segment.entries[at.entry].record.load(std::memory_order_acquire);
    if (record == nullptr || !range.contains(record->key())) continue;
    if (bounds.empty() || bounds.back().revision != main) {
      bounds.push_back({main, chunk.events.size(), 0});
    }
    const Record* previous = with_previous ? previous_version(*record, now.state.compact) : nullptr;
    const auto type = record->tombstone() ? model::EventType::kDelete : model::EventType::kPut;
    chunk.events.push_back({type, bytes.add(record), bytes.add(previous)});
    bounds.back().end = chunk.events.size();
  }
  load_values(chunk.events, bytes, values);
  if (values.error() != model::Error::kNone) return {values.error(), {}, {}, from};
  chunk.memory = values.take_memory();
  bool finished = log.at_end(at) || log[at.segment].main(at.entry) > to;
  chunk.next = finished ? std::max(from, to + 1) : current + 1;
  for (const Bounds& b : bounds) {
    chunk.revisions.push_back(
        {b.revision,
         std::span<const model::Event>(chunk.events).subspan(b.first, b.end - b.first)});
  }
  return chunk;
}
}  // namespace

model::HistoryChunk StateMachine::history(const model::HistoryRequest& request,
                                          ValueLoader& values) const {
  Epochs::Pin pinned = pin();
  return read_history(view(), request, values);
}

}  // namespace keelson::engine
