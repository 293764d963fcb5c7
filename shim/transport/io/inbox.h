// The way into an io thread: answers from other threads queue here and the thread is woken once.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "api/base/wake_batch.h"

namespace keelson::transport {

// Something that is delivered on an io thread. An item may be queued once at a time.
class InboxItem {
 public:
  virtual ~InboxItem() = default;
  // Runs on the io thread, never inside a callback of a session.
  virtual void deliver() = 0;
  // Whether a DirectSend may deliver it. It must then destroy no EventTarget, for which the I/O
  // thread may have an event already. Called as deliver() is.
  virtual bool only_sends() const { return false; }

 private:
  friend class Inbox;
  InboxItem* next_ = nullptr;
  std::shared_ptr<InboxItem> self_;  // keeps the item alive while it is queued
};

// A queue of many writers and one reader. push() costs one compare-and-swap; only the push that
// finds the reader asleep makes a system call (an eventfd, edge-triggered, never read), in a
// base::WakeBatch at its end. It outlives the io thread as long as a call refers to it; after
// close() items are dropped.
class Inbox final : public base::Wakeable {
 public:
  Inbox();
  ~Inbox() override;
  Inbox(const Inbox&) = delete;
  Inbox& operator=(const Inbox&) = delete;

  // Any thread. The item must not be queued already.
  void push(std::shared_ptr<InboxItem> item);
  // Any thread: wakes the reader if it sleeps.
  void wake() override;

  // The rest is for the io thread.
  int wake_fd() const { return wake_fd_; }
  // Delivers what was queued at the call, in order. False if there was nothing.
  bool deliver_all();
  bool empty() const { return head_.load(std::memory_order_relaxed) == nullptr; }
  // True if the reader may sleep now; then awake() must follow the sleep.
  bool prepare_sleep();
  void awake() { sleeping_.store(false, std::memory_order_relaxed); }
  void close();
  // Between these two, another thread may act as the I/O thread by calling `turn`, which returns
  // whether the real one must wake. `turn` must be valid until reclaim() returns.
  using Turn = std::function<bool(InboxItem&)>;
  void lend(const Turn& turn);
  void reclaim();

 private:
  friend class DirectSend;
  bool deliver_directly(InboxItem& item);
  InboxItem* take_all();
  void drop_all();

  const int wake_fd_;
  std::atomic<bool> closed_{false};
  alignas(64) std::atomic<InboxItem*> head_{nullptr};  // newest first
  std::atomic<bool> sleeping_{false};
  std::mutex turn_mutex_;
  const Turn* turn_ = nullptr;  // guarded by turn_mutex_
};

// Collects what the calling thread sends on HTTP response streams. At its end, that thread encrypts
// and writes it if the I/O thread sleeps, which for a small message costs less than waking that.
// REQUIRES: not nested, not on an I/O thread, and no lock is held at its end.
class DirectSend {
 public:
  DirectSend();
  ~DirectSend();
  DirectSend(const DirectSend&) = delete;
  DirectSend& operator=(const DirectSend&) = delete;

 private:
  friend class Inbox;
  std::vector<std::pair<std::shared_ptr<Inbox>, std::shared_ptr<InboxItem>>> items_;
};

}  // namespace keelson::transport
