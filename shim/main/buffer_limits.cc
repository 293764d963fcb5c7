#include "shim/main/buffer_limits.h"

#include <algorithm>
#include <cstdint>

namespace keelson::main {
namespace {

// Lowers `bytes` to the memory limit divided by `divisor`. The buffer still holds `min_messages`
// of the largest requests, so that a tiny limit rejects nothing that an ordinary client sends.
template <class Bytes>
void scale(const ServeOptions& options, Bytes& bytes, uint64_t divisor, uint64_t min_messages) {
  if (options.memory_limit_bytes == 0) return;
  const uint64_t message =
      std::max(options.limits.max_message_bytes(), base::Limits().max_message_bytes());
  const uint64_t share = static_cast<uint64_t>(options.memory_limit_bytes) / divisor;
  bytes = std::min<uint64_t>(bytes, std::max(share, min_messages * message));
}

}  // namespace

void limit_buffers(const ServeOptions& options, native::NativeOptions& out) {
  scale(options, out.kept_bytes, 16, 2);
  scale(options, out.inflight_bytes, 32, 2);
}

void limit_buffers(const ServeOptions& options, store::StoreOptions& out) {
  scale(options, out.max_queued_bytes, 24, 4);
}

void limit_buffers(const ServeOptions& options, watch::HubOptions& out) {
  scale(options, out.window_bytes, 48, 2);
  scale(options, out.inbox_bytes, 48, 2);
  scale(options, out.all_queues_bytes, 32, 2);
}

void limit_buffers(const ServeOptions& options, backup::Options& out) {
  scale(options, out.buffer_bytes, 24, 4);
}

void limit_buffers(const ServeOptions& options, transport::ServerOptions& out) {
  scale(options, out.max_held_bytes, 8, 8);
  scale(options, out.max_unsent_each, 16, 4);
  scale(options, out.max_unsent_bytes, 8, 8);
}

}  // namespace keelson::main
