// The base of a call that changes part of what another call does. Thread-safe, as that call is.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "shim/transport/service.h"

namespace keelson::transport {

// answer() is not forwarded: it is send() and finish() of the subclass.
class ForwardingCall : public Call {
 public:
  explicit ForwardingCall(CallPtr inner) : inner_(std::move(inner)) {}

  const Metadata& metadata() const override { return inner_->metadata(); }
  const Peer& peer() const override { return inner_->peer(); }
  std::optional<base::MonotonicTime> deadline() const override { return inner_->deadline(); }
  std::string_view header(std::string_view name) const override { return inner_->header(name); }
  void add_initial_metadata(std::string name, std::string value) override {
    inner_->add_initial_metadata(std::move(name), std::move(value));
  }
  void add_trailing_metadata(std::string name, std::string value) override {
    inner_->add_trailing_metadata(std::move(name), std::move(value));
  }
  void send(base::Payload message) override { inner_->send(std::move(message)); }
  void finish(Status status) override { inner_->finish(std::move(status)); }
  bool begin_parts(size_t size, const std::function<void()>& on_writable) override {
    return inner_->begin_parts(size, on_writable);
  }
  size_t queued_bytes() const override { return inner_->queued_bytes(); }
  bool cancelled() const override { return inner_->cancelled(); }
  bool has_given_up() const override { return inner_->has_given_up(); }

 protected:
  Call& inner() const { return *inner_; }

 private:
  const CallPtr inner_;
};

}  // namespace keelson::transport
