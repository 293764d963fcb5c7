#include "backends/state/store/snapshot/pinned_state.h"

#include <optional>
#include <utility>

#include "backends/contract/key_versions.h"

namespace keelson::store {
namespace {

// Keeps the engine that the rows belong to, in case another one takes its place.
class PinnedState final : public backends::CheckpointSource, public backends::KeyVersions {
 public:
  // Without a gate, the rows are not pinned.
  PinnedState(std::shared_ptr<engine::Engine> engine, RemovalGate* gate)
      : engine_(std::move(engine)) {
    if (gate != nullptr) pinned_.emplace(*gate);
    source_ = gate != nullptr ? engine_->checkpoint() : engine_->unpinned_checkpoint();
  }
  Index index() const override { return source_->index(); }
  Term term() const override { return source_->term(); }
  Revision revision() const override { return source_->revision(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) const override {
    source_->rows(bucket, visit);
  }
  void key_rows_after(Revision after, const backends::RowVisitor& visit) const override {
    source_->key_rows_after(after, visit);
  }
  Revision compacted() const override { return source_->compacted(); }
  Revision removed_through() const override { return source_->removed_through(); }
  void key_row_sizes(const backends::RowVisitor& visit) const override {
    source_->key_row_sizes(visit);
  }
  void key_row_ids(Revision from, const std::function<bool(model::RowId)>& visit) const override {
    source_->key_row_ids(from, visit);
  }
  backends::RowTotals key_totals() const override { return source_->key_totals(); }
  absl::Status failure() const override { return source_->failure(); }
  absl::StatusOr<model::RecordRef> with_value(const model::Record& record) const override {
    return backends::key_versions(*source_).with_value(record);
  }
  void each_version(std::string_view prefix, Visitor visit) const override {
    backends::key_versions(*source_).each_version(prefix, visit);
  }

 private:
  std::optional<RemovalGate::Pinned> pinned_;
  std::shared_ptr<engine::Engine> engine_;
  std::unique_ptr<backends::CheckpointSource> source_;
};

}  // namespace

std::unique_ptr<backends::CheckpointSource> pin_state(std::shared_ptr<engine::Engine> engine,
                                                      RemovalGate& gate) {
  if (engine == nullptr || engine->is_placeholder()) return nullptr;
  return std::make_unique<PinnedState>(std::move(engine), &gate);
}

std::unique_ptr<backends::CheckpointSource> unpinned_state(std::shared_ptr<engine::Engine> engine) {
  if (engine->is_placeholder()) return nullptr;
  return std::make_unique<PinnedState>(std::move(engine), nullptr);
}

}  // namespace keelson::store
