// Loads the previous versions of live events, if they are evicted and a watcher wants them.
#include <algorithm>
#include <vector>

#include "shim/watch/fanout.h"

namespace keelson::watch {

namespace {
// A revision that needs more is left to the history, which checks the memory limit.
constexpr size_t kMaxLoadedPreviousBytes = size_t{16} << 20;

bool has_evicted_previous(const model::Event& event) {
  return event.previous && event.previous->evicted();
}
}  // namespace

model::RevisionEvents Fanout::with_previous_values(const model::RevisionEvents& revision,
                                                   std::vector<model::Event>& copy) {
  if (groups_.size() == 0 || std::ranges::none_of(revision.events, has_evicted_previous))
    return revision;
  copy.assign(revision.events.begin(), revision.events.end());
  std::vector<Watcher*> unserved;
  size_t bytes = 0;
  for (model::Event& event : copy) {
    if (!has_evicted_previous(event)) continue;
    groups_.match(event.record->key(), [&](Group& group) {
      if (!group.view().prev_kv || !group.view().passes(event)) return;
      if (event.previous && event.previous->evicted()) {
        bytes += event.previous->value_size();
        event.previous = bytes <= kMaxLoadedPreviousBytes ? store_.load_value(*event.previous)
                                                          : model::RecordRef();
      }
      if (!event.previous)
        unserved.insert(unserved.end(), group.watchers.begin(), group.watchers.end());
    });
    // The history waits for a snapshot, omits what is compacted, and reports what is corrupt.
    if (!unserved.empty()) spread();
    for (Watcher* watcher : unserved)
      to_history(*watcher, watcher->pending ? 0 : revision.revision);
    unserved.clear();
  }
  return {revision.revision, copy};
}

}  // namespace keelson::watch
