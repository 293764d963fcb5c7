#include "backends/state/store/values/make_engine.h"

#include <algorithm>
#include <utility>

namespace keelson::store {
namespace {

// kube-apiserver lists up to 10,000 objects at a time, however small the server is.
constexpr int64_t kMinResponseBytes = int64_t{256} << 20;

}  // namespace

engine::CacheOptions cache_options(const StoreOptions& options,
                                   std::shared_ptr<backends::ValueStore> values,
                                   UnreadableValues& unreadable) {
  const int64_t limit = options.memory_limit_bytes;
  // The last fifth takes the writes that arrive while a checkpoint is being saved.
  return {.values = std::move(values),
          .memory_bytes = limit - limit / 5,
          .value_bytes = options.value_cache_bytes,
          .response_bytes = limit == 0 ? 0 : std::max(limit, kMinResponseBytes),
          .on_unreadable = [&unreadable](const absl::Status& error) { unreadable.report(error); }};
}

}  // namespace keelson::store
