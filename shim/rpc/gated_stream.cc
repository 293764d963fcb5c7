#include "shim/rpc/gated_stream.h"

#include <string>
#include <utility>
#include <vector>

#include "api/base/mutex.h"

namespace keelson::rpc {
namespace {

// Beyond this, a stream pauses until the responses to its waiting messages are written.
constexpr size_t kMaxHeldBytes = 256 << 10;

struct GatedState {
  void release() {
    base::Lock lock(mutex);
    if (handler == nullptr) return;
    held_bytes = 0;
    for (std::string& message : std::exchange(held, {})) handler->on_message(std::move(message));
    if (half_closed) handler->on_half_close();
  }

  base::Mutex mutex;
  std::unique_ptr<transport::StreamHandler> handler ABSL_GUARDED_BY(mutex);  // null after the end
  // Not empty while resolve() is pending, and after it has rejected the call.
  std::vector<std::string> held ABSL_GUARDED_BY(mutex);
  size_t held_bytes ABSL_GUARDED_BY(mutex) = 0;
  bool half_closed ABSL_GUARDED_BY(mutex) = false;
};

class GatedStream final : public transport::StreamHandler {
 public:
  GatedStream(const RequestGate& gate, transport::CallPtr call,
              std::unique_ptr<transport::StreamHandler> handler)
      : gate_(gate), call_(std::move(call)) {
    base::Lock lock(state_->mutex);
    state_->handler = std::move(handler);
  }

  void on_message(std::string message) override {
    base::Lock lock(state_->mutex);
    const bool waiting = !state_->held.empty();
    if (!waiting && (gate_.identify(*call_).accepted() || !gate_.needs_identity(message))) {
      return state_->handler->on_message(std::move(message));
    }
    const size_t bytes = sizeof(std::string) + message.size();
    state_->held.push_back(std::move(message));
    state_->held_bytes += bytes;
    lock.unlock();
    if (waiting) return;
    gate_.resolve(call_, bytes, [state = state_](const auth::Identity&) { state->release(); });
  }
  void on_half_close() override {
    base::Lock lock(state_->mutex);
    state_->half_closed = true;
    if (state_->held.empty()) state_->handler->on_half_close();
  }
  void on_writable() override {
    base::Lock lock(state_->mutex);
    state_->handler->on_writable();
  }
  void on_end() override {
    base::Lock lock(state_->mutex);
    state_->held.clear();
    std::exchange(state_->handler, nullptr)->on_end();
  }
  bool wants_pause() override {
    base::Lock lock(state_->mutex);
    return state_->held_bytes > kMaxHeldBytes || state_->handler->wants_pause();
  }

 private:
  const RequestGate gate_;
  const transport::CallPtr call_;
  const std::shared_ptr<GatedState> state_ = std::make_shared<GatedState>();
};

}  // namespace

std::unique_ptr<transport::StreamHandler> gated_stream(
    const RequestGate& gate, transport::CallPtr call,
    std::unique_ptr<transport::StreamHandler> handler) {
  return std::make_unique<GatedStream>(gate, std::move(call), std::move(handler));
}

}  // namespace keelson::rpc
