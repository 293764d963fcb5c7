// Making applied changes visible, and what the writer does besides applying.
#include "api/base/check.h"
#include "backends/state/engine/state_machine.h"

namespace keelson::engine {

namespace {
constexpr size_t kReclaimFrom = 64;
constexpr size_t kReclaimPerPublish = 256;
constexpr size_t kKeptEvents = 1024;  // room kept between batches

void free_view(void*, void* view) {
  delete static_cast<View*>(view);
}
}  // namespace

StateMachine::StateMachine(EngineOptions options)
    : options_(options),
      tree_(epochs_),
      cell_table_(epochs_, options.hash_key),
      log_(epochs_),
      births_(epochs_),
      tables_(std::make_shared<const Tables>()),
      cache_(options.cache),
      records_(epochs_, cell_table_, log_, cache_),
      evictor_(cell_table_, log_, records_, cache_) {
  publish_view();
}

StateMachine::~StateMachine() {
  KEELSON_CHECK(row_pins_.load() == 0, "engine destroyed under a checkpoint source or a hash");
  epochs_.drain();
  for (model::Record* orphan : orphans_) orphan->unref();
  delete view_.load();
}

// Drops the events that were published.
void StateMachine::forget_events() {
  events_.clear();
  if (events_.capacity() > kKeptEvents) events_.shrink_to_fit();
  batches_.clear();
  handed_on_ = false;
}

std::span<const model::RevisionEvents> StateMachine::unpublished_events() const {
  spans_.clear();
  if (handed_on_) return spans_;
  for (const Batch& batch : batches_) {
    spans_.push_back(
        {batch.revision, std::span(events_).subspan(batch.first, batch.end - batch.first)});
  }
  return spans_;
}

int64_t StateMachine::working_bytes() const {
  size_t structures = tree_.bytes() + cells_.bytes() + cell_table_.bytes() + log_.bytes() +
                      births_.bytes() + leases_.bytes();
  const backends::ValueStore* values = cache_.options().values.get();
  return records_.bytes() + static_cast<int64_t>(structures) +
         (values == nullptr ? 0 : values->memory_bytes());
}

void StateMachine::publish_sizes() {
  const int64_t bytes = working_bytes();
  resident_.store(bytes, std::memory_order_relaxed);
  index_bytes_.store(bytes - cache_.bytes(), std::memory_order_relaxed);
  cache_.publish(bytes);
}

// Puts the working state in front of the readers.
void StateMachine::publish_view() {
  auto* view = new View;
  view->state = snapshot();
  view->log = log_.view();
  view->index = index_;
  view->term = term_;
  view->scheduled_compact = scheduled_compact_;
  view->finished_compact = finished_compact_;
  view->rows = static_cast<int64_t>(log_.size());
  view->tables = tables_;
  const View* old = view_.exchange(view, std::memory_order_seq_cst);
  published_revision_.store(current_, std::memory_order_release);
  published_compact_.store(compact_, std::memory_order_release);
  published_index_.store(index_.value(), std::memory_order_release);
  published_term_.store(term_.value(), std::memory_order_release);
  published_live_.store(static_cast<int64_t>(tree_.live()), std::memory_order_relaxed);
  published_rows_.store(row_bytes_, std::memory_order_relaxed);
  publish_sizes();
  if (old != nullptr) epochs_.retire(nullptr, const_cast<View*>(old), &free_view);
  tree_.published();
  epochs_.seal();
}

size_t StateMachine::reclaim(size_t max) {
  const size_t freed = epochs_.reclaim(max);
  if (freed > 0) publish_sizes();
  return freed;
}

bool StateMachine::cache_slice() {
  backends::ValueStore* values = cache_.options().values.get();
  const auto over = [this] { return cache_.bytes() > 0 && cache_.excess(working_bytes()) > 0; };
  if (values == nullptr || dirty_) return false;
  if (!cache_.has_offers() && !over()) [[likely]] {
    cache_.end_slice();
    return false;
  }
  const std::unique_lock replacing(removal_mutex_, std::try_to_lock);
  if (!replacing || record_pins_.load() != 0) return false;
  const size_t retired_before = epochs_.waiting();
  const bool more = evictor_.slice(over);
  if (const size_t retired = epochs_.waiting() - retired_before; retired > 0) {
    publish_view();
    reclaim(2 * retired + kReclaimFrom);
  }
  if (!more && values->stored_through() < current_) values->request_store();
  return more && over();
}

Revision StateMachine::publish() {
  if (dirty_) {
    cell_table_.move_some();
    publish_view();
    leases_.published(index_);
    dirty_ = false;
    compactions_.publish(epochs_.current());  // from here on readers refuse what these refuse
  }
  handed_on_ = true;  // the next change drops them: the store shows them to watchers until then
  // Looking at all readers is not free, so a few objects are let gather first.
  if (epochs_.waiting() >= kReclaimFrom) reclaim(kReclaimPerPublish);
  return current_;
}

}  // namespace keelson::engine
