// The services' side of a gateway request: a transport::Call that queues their responses for the
// connection's I/O thread.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <optional>

#include "api/base/mutex.h"
#include "shim/gateway/http_mapping.h"
#include "shim/transport/io/inbox.h"
#include "shim/transport/service.h"

namespace keelson::gateway {

// Thread-safe. May outlive the connection and the server.
class GatewayCall final : public transport::Call,
                          public transport::InboxItem,
                          public std::enable_shared_from_this<GatewayCall> {
 public:
  // `on_output` runs on the thread of `inbox` when there is something to take, until detach().
  // Unless `streaming`, the response is withheld until the call has succeeded.
  GatewayCall(CallHead head, bool streaming, std::shared_ptr<transport::Inbox> inbox,
              std::function<void()> on_output);

  const base::Metadata& metadata() const override { return head_.metadata; }
  const base::Peer& peer() const override { return head_.peer; }
  std::optional<base::MonotonicTime> deadline() const override { return head_.deadline; }
  void send(base::Payload message) override;
  void finish(transport::Status status) override;
  size_t queued_bytes() const override { return queued_bytes_; }
  bool cancelled() const override { return detached_; }

  // The rest is for the I/O thread.
  void deliver() override;
  // The message still counts in queued_bytes() until mark_sent().
  std::optional<base::Payload> take_message();
  void mark_sent(size_t bytes) { queued_bytes_ -= bytes; }
  // Set once the call is finished and all messages are taken.
  std::optional<transport::Status> final_status();
  // Whether StreamHandler::on_writable() is due to a handler that has `paused` or not.
  bool take_writable(bool paused);
  // Drops all present and future responses.
  void detach();

 private:
  void notify();

  const CallHead head_;
  const bool streaming_;
  const std::shared_ptr<transport::Inbox> inbox_;
  const std::function<void()> on_output_;
  std::atomic<size_t> queued_bytes_{0};
  std::atomic<bool> detached_{false}, in_inbox_{false};

  base::Mutex mutex_;
  std::list<base::Payload> messages_ ABSL_GUARDED_BY(mutex_);
  std::optional<transport::Status> status_ ABSL_GUARDED_BY(mutex_);
  bool reached_high_water_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace keelson::gateway
