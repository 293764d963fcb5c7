#include "backends/state/store/values/make_engine.h"

namespace keelson::store {

std::shared_ptr<engine::Engine> make_engine(const StoreOptions& options, backends::Log& log,
                                            UnreadableValues& unreadable) {
  const int64_t limit = options.memory_limit_bytes;
  const std::shared_ptr<backends::ValueStore> values = log.storage().values();
  // The last fifth takes the writes that arrive while a checkpoint is being saved.
  const engine::CacheOptions cache{
      .values = values,
      .memory_bytes = limit - limit / 5,
      .value_bytes = options.value_cache_bytes,
      .with_index_bytes = options.cache_with_index_bytes,
      .budget = options.memory_budget,
      .min_bytes = options.min_cache_bytes(),
      .unreserved_bytes = options.unreserved_bytes,
      .on_unreadable = [&unreadable, values](const absl::Status& error) {
        unreadable.report(*values, error);
      }};
  return std::make_shared<engine::Engine>(
      engine::EngineOptions{.min_lease_ttl_seconds = options.min_lease_ttl_seconds,
                            .max_learners = options.members.max_learners,
                            .leaderless = log.shared_database() != nullptr,
                            .hash_key = options.hash_key,
                            .cache = cache});
}

}  // namespace keelson::store
