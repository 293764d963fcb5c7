#include "shim/main/buffer_limits.h"

#include <algorithm>
#include <cstdint>

namespace keelson::main {
namespace {

// Lowers `bytes` to the memory limit divided by `divisor`. The buffer still holds `min_messages`
// of the largest requests, so that a tiny limit rejects nothing that an ordinary client sends.
template <class Bytes>
void scale(const Startup& startup, Bytes& bytes, uint64_t divisor, uint64_t min_messages) {
  if (startup.memory.data == 0) return;
  const uint64_t message =
      std::max(startup.config.limits.max_message_bytes(), base::Limits().max_message_bytes());
  const uint64_t share = static_cast<uint64_t>(startup.memory.data) / divisor;
  bytes = std::min<uint64_t>(bytes, std::max(share, min_messages * message));
}

}  // namespace

void limit_buffers(const Startup& startup, native::NativeOptions& out) {
  scale(startup, out.kept_bytes, 16, 2);
  scale(startup, out.inflight_bytes, 32, 2);
}

void limit_buffers(const Startup& startup, store::StoreOptions& out) {
  scale(startup, out.max_queued_bytes, 24, 4);
}

void limit_buffers(const Startup& startup, watch::HubOptions& out) {
  scale(startup, out.window_bytes, 48, 2);
  scale(startup, out.inbox_bytes, 48, 2);
  scale(startup, out.all_queues_bytes, 32, 2);
}

void limit_buffers(const Startup& startup, backup::Options& out) {
  scale(startup, out.buffer_bytes, 24, 4);
}

void limit_buffers(const Startup& startup, transport::ServerOptions& out) {
  scale(startup, out.max_held_bytes, 8, 8);
  scale(startup, out.max_unsent_each, 16, 4);
  scale(startup, out.max_unsent_bytes, 8, 8);
}

}  // namespace keelson::main
