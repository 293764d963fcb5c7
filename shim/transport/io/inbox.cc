#include "shim/transport/io/inbox.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <utility>
#include <vector>

#include "api/base/check.h"

namespace keelson::transport {
namespace {

thread_local DirectSend* direct_send = nullptr;

}  // namespace

DirectSend::DirectSend() {
  KEELSON_CHECK(direct_send == nullptr, "direct sends are not nested");
  direct_send = this;
}

DirectSend::~DirectSend() {
  direct_send = nullptr;
  for (auto& [inbox, item] : items_) {
    if (!inbox->deliver_directly(*item)) inbox->push(std::move(item));
  }
}

void Inbox::lend(const Turn& turn) {
  const std::lock_guard lock(turn_mutex_);
  turn_ = &turn;
}

void Inbox::reclaim() {
  const std::lock_guard lock(turn_mutex_);
  turn_ = nullptr;
}

bool Inbox::deliver_directly(InboxItem& item) {
  const std::unique_lock lock(turn_mutex_, std::try_to_lock);
  if (!lock || turn_ == nullptr || !empty() || !item.only_sends()) return false;
  if ((*turn_)(item)) wake();
  return true;
}

Inbox::Inbox() : wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  KEELSON_CHECK(wake_fd_ >= 0, "eventfd failed");
}

Inbox::~Inbox() {
  drop_all();
  ::close(wake_fd_);
}

void Inbox::push(std::shared_ptr<InboxItem> item) {
  if (direct_send != nullptr)
    return direct_send->items_.push_back(
        {std::static_pointer_cast<Inbox>(shared_from_this()), std::move(item)});
  InboxItem* raw = item.get();
  raw->self_ = std::move(item);
  InboxItem* old = head_.load(std::memory_order_relaxed);
  do {
    raw->next_ = old;
  } while (!head_.compare_exchange_weak(old, raw, std::memory_order_seq_cst));
  if (closed_.load(std::memory_order_seq_cst)) return drop_all();
  // Even where the queue was not empty: who filled it may be in a batch that ends much later.
  wake_after_batch();
}

void Inbox::wake() {
  if (!sleeping_.load(std::memory_order_seq_cst)) return;
  if (!sleeping_.exchange(false, std::memory_order_seq_cst)) return;
  const uint64_t one = 1;
  // It can fail only when the counter is full, and then the reader has its edge already.
  [[maybe_unused]] ssize_t written = ::write(wake_fd_, &one, sizeof one);
}

InboxItem* Inbox::take_all() {
  InboxItem* newest = head_.exchange(nullptr, std::memory_order_acquire);
  InboxItem* oldest = nullptr;
  while (newest != nullptr) {
    InboxItem* next = newest->next_;
    newest->next_ = oldest;
    oldest = newest;
    newest = next;
  }
  return oldest;
}

bool Inbox::deliver_all() {
  if (head_.load(std::memory_order_relaxed) == nullptr) return false;
  for (InboxItem* item = take_all(); item != nullptr;) {
    // From here on the item may be queued again, which overwrites its link.
    InboxItem* next = item->next_;
    std::shared_ptr<InboxItem> self = std::move(item->self_);
    self->deliver();
    item = next;
  }
  return true;
}

bool Inbox::prepare_sleep() {
  sleeping_.store(true, std::memory_order_seq_cst);
  if (head_.load(std::memory_order_seq_cst) == nullptr) return true;
  awake();
  return false;
}

void Inbox::close() {
  closed_.store(true, std::memory_order_seq_cst);
  drop_all();
}

void Inbox::drop_all() {
  for (InboxItem* item = take_all(); item != nullptr;) {
    InboxItem* next = item->next_;
    std::shared_ptr<InboxItem> self = std::move(item->self_);
    item = next;
  }
}

}  // namespace keelson::transport
