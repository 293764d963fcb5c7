#include "backends/state/store/values/make_engine.h"

#include <algorithm>

namespace keelson::store {

std::shared_ptr<engine::Engine> make_engine(const StoreOptions& options, backends::Log& log,
                                            UnreadableValues& unreadable) {
  // kube-apiserver lists up to 10,000 objects at a time, however small the server is.
  constexpr int64_t kMinResponseBytes = int64_t{256} << 20;
  const int64_t limit = options.memory_limit_bytes;
  // The last fifth takes the writes that arrive while a checkpoint is being saved.
  const engine::CacheOptions cache{
      .values = log.values(),
      .memory_bytes = limit - limit / 5,
      .value_bytes = options.value_cache_bytes,
      .response_bytes = limit == 0 ? 0 : std::max(limit, kMinResponseBytes),
      .on_unreadable = [&unreadable](const absl::Status& error) { unreadable.report(error); }};
  return std::make_shared<engine::Engine>(
      engine::EngineOptions{.min_lease_ttl_seconds = options.min_lease_ttl_seconds,
                            .max_learners = options.members.max_learners,
                            .leaderless = log.shared_database() != nullptr,
                            .hash_key = options.hash_key,
                            .cache = cache});
}

}  // namespace keelson::store
