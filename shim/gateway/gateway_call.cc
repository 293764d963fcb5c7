#include "shim/gateway/gateway_call.h"

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/grpc_code.h"

namespace keelson::gateway {
namespace {

// As StreamHandler::on_writable() specifies.
constexpr size_t kHighWater = 1 << 20, kLowWater = 64 << 10;

}  // namespace

GatewayCall::GatewayCall(CallHead head, bool streaming, std::shared_ptr<transport::Inbox> inbox,
                         std::function<void()> on_output)
    : head_(std::move(head)),
      streaming_(streaming),
      inbox_(std::move(inbox)),
      on_output_(std::move(on_output)) {}

void GatewayCall::send(base::Payload message) {
  const size_t size = message.size();
  if (size >= INT32_MAX) {
    return finish({base::grpc::kResourceExhausted,
                   absl::StrCat("grpc: trying to send message larger than max (", size, " vs. ",
                                INT32_MAX, ")")});
  }
  {
    base::Lock lock(mutex_);
    if (status_ || detached_) return;
    if (queued_bytes_.fetch_add(size) + size >= kHighWater) reached_high_water_ = true;
    messages_.push_back(std::move(message));
  }
  if (streaming_) notify();
}

void GatewayCall::finish(transport::Status status) {
  {
    base::Lock lock(mutex_);
    if (status_ || detached_) return;
    if (!streaming_ && status.code != base::grpc::kOk) messages_.clear();
    status_ = std::move(status);
  }
  notify();
}

void GatewayCall::notify() {
  if (!in_inbox_.exchange(true)) inbox_->push(shared_from_this());
}

void GatewayCall::deliver() {
  in_inbox_ = false;
  if (!detached_) on_output_();
}

std::optional<base::Payload> GatewayCall::take_message() {
  base::Lock lock(mutex_);
  if (messages_.empty() || (!streaming_ && !status_)) return std::nullopt;
  base::Payload message = std::move(messages_.front());
  messages_.pop_front();
  return message;
}

std::optional<transport::Status> GatewayCall::final_status() {
  base::Lock lock(mutex_);
  return messages_.empty() ? status_ : std::nullopt;
}

bool GatewayCall::take_writable(bool paused) {
  base::Lock lock(mutex_);
  return queued_bytes_ <= kLowWater && (std::exchange(reached_high_water_, false) || paused);
}

void GatewayCall::detach() {
  base::Lock lock(mutex_);
  detached_ = true;
  messages_.clear();
  queued_bytes_ = 0;
}

}  // namespace keelson::gateway
