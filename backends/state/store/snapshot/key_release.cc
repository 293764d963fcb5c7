#include "backends/state/store/snapshot/key_release.h"

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/model/key_row.h"

namespace keelson::store {
namespace {

constexpr int64_t kSmallStateBytes = int64_t{32} << 20;
constexpr base::Duration kPollInterval = std::chrono::milliseconds(5);

// Whether this state, beside a new one at the memory limit, could exhaust the container.
bool memory_is_short(const StoreOptions& options, const engine::Engine& state) {
  const int64_t limit = options.memory_limit_bytes;
  return limit != 0 && state.resident_bytes() > limit / 8;
}

// All rows of a state except its keys.
class RowsWithoutKeys final : public backends::CheckpointReader {
 public:
  explicit RowsWithoutKeys(const engine::Engine& state) : source_(state.checkpoint()) {}
  Index index() const override { return source_->index(); }
  Term term() const override { return source_->term(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override {
    if (bucket != backends::Bucket::kKey) return source_->rows(bucket, visit);
    // An empty row carries the revision, as after `etcdutl snapshot restore --bump-revision`.
    visit(model::revision_key(source_->revision()), "");
  }

 private:
  const std::unique_ptr<backends::CheckpointSource> source_;
};

}  // namespace

bool should_release_keys(const StoreOptions& options, const engine::Engine& state) {
  if (state.live_row_bytes() == 0) return false;
  return state.resident_bytes() > kSmallStateBytes || memory_is_short(options, state);
}

void release_keys(const Environment& env, EngineSlot& slot) {
  const engine::Engine& old = slot.writer();
  std::shared_ptr<engine::Engine> placeholder = old.make_placeholder();
  {
    RowsWithoutKeys rows(old);
    const absl::Status restored = placeholder->restore(rows, env.clock.now());
    KEELSON_CHECK(restored.ok(), "an engine can restore the rows that it writes");
  }
  const bool revoke = memory_is_short(env.options, old);
  const std::shared_ptr<EngineLoan> loan = slot.lend();
  slot.replace(std::move(placeholder));
  if (revoke) loan->revoke();
}

void free_when_unused(const Environment& env, const LocalMember& member,
                      std::shared_ptr<engine::Engine> state) {
  base::Duration left = std::chrono::seconds(memory_is_short(env.options, *state) ? 30 : 1);
  // Users only drop their reference, so there is no signal to wait for.
  for (; left > base::Duration(0); left -= kPollInterval) {
    const bool unused = state.use_count() == 1;
    if (KEELSON_INJECTED(env.options.injected_deadlock ==
                         InjectedDeadlock::kInstallWaitsForReaders)) {
      left += kPollInterval;
    } else if (unused || member.stopped()) {
      return;
    }
    env.threads.sleep(kPollInterval);
  }
  KEELSON_LOG(env.logger, kWarn,
              "the previous state is still being read; loading the new state beside it",
              {"previous-state-bytes", state->resident_bytes()});
}

}  // namespace keelson::store
