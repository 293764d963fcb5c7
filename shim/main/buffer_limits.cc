#include "shim/main/buffer_limits.h"

#include <algorithm>
#include <cstdint>
#include <memory>

#include "shim/os/allocator.h"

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

// They apply backpressure by themselves, so the budget sets their limits aside.
uint64_t other_buffer_bytes(const Startup& startup) {
  native::NativeOptions log;
  watch::HubOptions watches;
  backup::Options backups;
  transport::ServerOptions clients;
  limit_buffers(startup, log);
  limit_buffers(startup, watches);
  limit_buffers(startup, backups);
  limit_buffers(startup, clients);
  return log.kept_bytes + watches.window_bytes + watches.inbox_bytes + watches.all_queues_bytes +
         backups.buffer_bytes + clients.max_held_bytes + clients.max_unsent_bytes;
}

}  // namespace

void limit_buffers(const Startup& startup, native::NativeOptions& out) {
  scale(startup, out.kept_bytes, 24, 2);
  scale(startup, out.inflight_bytes, 32, 2);
}

void limit_buffers(const Startup& startup, store::StoreOptions& out) {
  scale(startup, out.max_queued_bytes, 24, 4);
  out.memory_budget = startup.budget;
}

std::shared_ptr<base::MemoryBudget> make_memory_budget(const Startup& startup) {
  if (startup.memory.data == 0) return nullptr;
  store::StoreOptions out;
  limit_buffers(startup, out);
  constexpr int64_t kProgramBytes = int64_t{16} << 20;
  // However large the state is, a list of this size can be served.
  const int64_t min_capacity = std::max(startup.memory.data / 24, int64_t{8} << 20);
  const auto buffers = static_cast<int64_t>(other_buffer_bytes(startup) + 2 * out.max_queued_bytes);
  transport::ServerOptions clients;
  limit_buffers(startup, clients);
  // Reserved responses are also the transport's unread ones, so its share serves as the headroom.
  return std::make_shared<base::MemoryBudget>(startup.memory.process - kProgramBytes - buffers,
                                              min_capacity, clients.max_unsent_bytes,
                                              &os::process_heap());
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
  scale(startup, out.max_held_bytes, 24, 4);
  scale(startup, out.max_unsent_each, 24, 4);
  scale(startup, out.max_unsent_bytes, 24, 4);
  if (startup.budget != nullptr)
    out.memory_wanted = [budget = startup.budget] { return budget->has_waiters(); };
}

}  // namespace keelson::main
