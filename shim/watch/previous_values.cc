#include "shim/watch/previous_values.h"

#include <algorithm>
#include <utility>

namespace keelson::watch {

namespace {
constexpr size_t kMaxLoadedPreviousBytes = size_t{4} << 20;

bool has_evicted_previous(const model::Event& event) {
  return event.previous && event.previous->evicted();
}
}  // namespace

LoadedRevision::LoadedRevision(const model::RevisionEvents& revision, GroupTable& groups,
                               model::StoreHistory& store)
    : events_(revision) {
  if (groups.size() == 0 || std::ranges::none_of(revision.events, has_evicted_previous)) return;
  copy_.assign(revision.events.begin(), revision.events.end());
  events_.events = copy_;
  size_t bytes = 0;
  for (model::Event& event : copy_) {
    if (!has_evicted_previous(event)) continue;
    bool wanted = false;
    groups.match(event.record->key(), [&](const Group& group) {
      wanted = wanted || (group.view().prev_kv && group.view().passes(event));
    });
    if (!wanted) continue;
    bytes += event.previous->value_size();
    if (bytes > kMaxLoadedPreviousBytes) return;
    if (model::RecordRef loaded = store.load_value(*event.previous))
      event.previous = std::move(loaded);
  }
}

}  // namespace keelson::watch
