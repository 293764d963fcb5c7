// Lets a timer call a stream's handler, which the transport calls on its I/O thread. Thread-safe.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "api/base/mutex.h"
#include "shim/transport/service.h"

namespace keelson::lab {

// Runs one method of the handler at a time, and none after on_end().
class SharedHandler final : public transport::StreamHandler {
 public:
  void set(std::unique_ptr<transport::StreamHandler> handler) {
    const base::Lock lock(mutex_);
    handler_ = std::move(handler);
  }

  void on_message(std::string message) override {
    const base::Lock lock(mutex_);
    if (handler_ != nullptr) handler_->on_message(std::move(message));
  }
  void on_half_close() override {
    const base::Lock lock(mutex_);
    if (handler_ != nullptr) handler_->on_half_close();
  }
  void on_writable() override {
    const base::Lock lock(mutex_);
    if (handler_ != nullptr) handler_->on_writable();
  }
  void on_end() override {
    const base::Lock lock(mutex_);
    if (handler_ != nullptr) std::exchange(handler_, nullptr)->on_end();
  }
  bool wants_pause() override {
    const base::Lock lock(mutex_);
    return handler_ != nullptr && handler_->wants_pause();
  }

 private:
  base::Mutex mutex_;
  std::unique_ptr<transport::StreamHandler> handler_ ABSL_GUARDED_BY(mutex_);
};

// The transport's reference to a SharedHandler.
class HandlerReference : public transport::StreamHandler {
 public:
  explicit HandlerReference(std::shared_ptr<SharedHandler> shared) : shared_(std::move(shared)) {}

  void on_message(std::string message) override { shared_->on_message(std::move(message)); }
  void on_half_close() override { shared_->on_half_close(); }
  void on_writable() override { shared_->on_writable(); }
  void on_end() override { shared_->on_end(); }
  bool wants_pause() override { return shared_->wants_pause(); }

 protected:
  const std::shared_ptr<SharedHandler>& shared() const { return shared_; }

 private:
  const std::shared_ptr<SharedHandler> shared_;
};

}  // namespace keelson::lab
