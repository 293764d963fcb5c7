#include "shim/console/store_past.h"

#include <algorithm>

#include "api/base/status.h"
#include "shim/console/messages.h"

namespace keelson::console {
namespace {

class StorePast final : public history::ChangeSource {
 public:
  StorePast(model::Store& store, const base::Waiter& waiter, Revision max_revisions)
      : store_(store), waiter_(waiter), max_revisions_(max_revisions) {}

  std::string name() const override { return "this member's history"; }

  absl::StatusOr<std::vector<history::Span>> list_spans(std::vector<std::string>&) override {
    const Revision compacted = store_.compacted_revision(), last = store_.published_revision();
    return std::vector{
        history::Span{std::max({Revision{1}, compacted, last - max_revisions_}), last}};
  }

  absl::Status read_base(const history::Span&, const history::KeyFilter&,
                         history::ChangeVisitor) override {
    return absl::OkStatus();
  }

  absl::Status read_changes(const history::Span& span, const history::KeyFilter& filter,
                            history::ChangeVisitor visit) override {
    constexpr size_t kEventsPerChunk = 100;
    constexpr std::string_view kAllKeys("\0", 1);
    for (Revision next = span.first + 1; next <= span.last;) {
      if (waiter_.stopped()) return store_status(model::Error::kStopped);
      const model::HistoryChunk chunk =
          store_.history({next, span.last, {kAllKeys, kAllKeys}, true, kEventsPerChunk, SIZE_MAX});
      KEELSON_RETURN_IF_ERROR(store_status(chunk.error));
      for (const model::Event& event : chunk.events) {
        if (filter(event.record->key()) && !visit(change_of(event))) return absl::OkStatus();
      }
      if (chunk.next <= next) break;  // the state went back
      next = chunk.next;
    }
    return absl::OkStatus();
  }

 private:
  static history::Change change_of(const model::Event& event) {
    const model::Record& record = *event.record;
    history::Change out{.revision = record.mod(), .key = record.key(), .version = record.version()};
    if (!record.tombstone()) out.value = record.value();
    if (event.previous) out.previous = event.previous->value();
    return out;
  }

  model::Store& store_;
  const base::Waiter& waiter_;
  const Revision max_revisions_;
};

}  // namespace

std::unique_ptr<history::ChangeSource> make_store_past(model::Store& store,
                                                       const base::Waiter& waiter,
                                                       Revision max_revisions) {
  return std::make_unique<StorePast>(store, waiter, max_revisions);
}

}  // namespace keelson::console
