#include "shim/transport/io/io_loop.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "api/base/check.h"
#include "shim/transport/io/connection.h"

namespace keelson::transport {
namespace {

constexpr int kEventsPerTurn = 256;
// A turn ends after this many rounds of writing even if answers keep producing answers.
constexpr int kFlushRounds = 4;
// Connections that make_room() looks at: a few microseconds' worth.
constexpr size_t kLooks = 256;

thread_local IoLoop* current_loop = nullptr;

class PostedTask : public InboxItem {
 public:
  explicit PostedTask(std::function<void()> task) : task_(std::move(task)) {}
  void deliver() override { task_(); }

 private:
  const std::function<void()> task_;
};

}  // namespace

IoLoop* IoLoop::current() {
  return current_loop;
}

IoLoop::IoLoop(Shared& shared)
    : shared_(shared),
      inbox_(std::make_shared<Inbox>()),
      epoll_fd_(epoll_create1(EPOLL_CLOEXEC)),
      now_(shared.clock.now()),
      timers_(now_),
      read_buffer_(std::make_unique_for_overwrite<char[]>(kReadBytes)),
      plain_buffer_(std::make_unique_for_overwrite<char[]>(kReadBytes)) {
  KEELSON_CHECK(epoll_fd_ >= 0, "epoll_create1 failed");
  watch(inbox_->wake_fd(), nullptr, EPOLLIN | EPOLLET);
}

IoLoop::~IoLoop() {
  inbox_->close();
  ::close(epoll_fd_);
}

void IoLoop::watch(int fd, EventTarget* target, uint32_t events) {
  epoll_event event{};
  event.events = events;
  event.data.ptr = target;
  KEELSON_CHECK(epoll_ctl(epoll_fd_, EPOLL_CTL_ADD, fd, &event) == 0, "epoll_ctl failed");
}

void IoLoop::unwatch(int fd) {
  epoll_ctl(epoll_fd_, EPOLL_CTL_DEL, fd, nullptr);
}

void IoLoop::post(std::function<void()> task) {
  inbox_->push(std::make_shared<PostedTask>(std::move(task)));
}

void IoLoop::stop() {
  stopping_.store(true);
  post([] {});
}

void IoLoop::run() {
  current_loop = this;
  // What has ended with the last connection is still told.
  while (!stopping_.load(std::memory_order_relaxed) || !connections_.empty() || !inbox_->empty()) {
    poll();
    inbox_->deliver_all();
    timers_.advance(now_);
    flush_dirty();
    bury();
  }
  inbox_->close();
  current_loop = nullptr;
}

void IoLoop::poll() {
  int timeout = 0;
  if (dirty_.empty() && readable_.empty() && inbox_->prepare_sleep()) {
    const base::Duration wait = timers_.until_next(now_);
    timeout = wait.count() < 0 ? -1 : static_cast<int>(wait.count() / 1'000'000 + 1);
    if (wait.count() > 3'600'000'000'000) timeout = 3'600'000;
  }
  epoll_event events[kEventsPerTurn];
  const base::MonotonicTime wakes_at = timeout < 0 ? base::MonotonicTime{base::Duration::max()}
                                                   : now_ + std::chrono::milliseconds(timeout);
  const Inbox::Turn turn = [this, wakes_at](InboxItem& item) {
    return borrowed_turn(item, wakes_at);
  };
  if (timeout != 0) inbox_->lend(turn);
  const int n = epoll_wait(epoll_fd_, events, kEventsPerTurn, timeout);
  KEELSON_CHECK(n >= 0 || errno == EINTR, "epoll_wait failed");
  if (timeout != 0) inbox_->reclaim();
  inbox_->awake();
  now_ = shared_.clock.now();
  std::vector<Connection*> again;
  again.swap(readable_);
  const base::WakeBatch batch;  // the log gets the requests of this turn together
  for (int i = 0; i < n; ++i)
    if (events[i].data.ptr != nullptr)
      static_cast<EventTarget*>(events[i].data.ptr)->on_events(events[i].events);
  for (Connection* connection : again) connection->read_again();
}

// Runs on another thread while this loop's own is in epoll_wait(). True if it leaves work for that.
bool IoLoop::borrowed_turn(InboxItem& item, base::MonotonicTime wakes_at) {
  KEELSON_CHECK(current_loop == nullptr, "an I/O thread does not act for another");
  current_loop = this;
  now_ = shared_.clock.now();
  item.deliver();
  flush_dirty();
  current_loop = nullptr;
  // The timeout of epoll_wait() was rounded up.
  const base::Duration timer = timers_.until_next(now_);
  const bool earlier = timer.count() >= 0 && now_ + timer + std::chrono::milliseconds(1) < wakes_at;
  return earlier || !dirty_.empty() || !readable_.empty() || !retired_.empty();
}

void IoLoop::flush_dirty() {
  std::vector<Connection*> batch;
  for (int round = 0; round < kFlushRounds && !dirty_.empty(); ++round) {
    batch.clear();
    batch.swap(dirty_);
    for (Connection* connection : batch) connection->flush();
  }
  if (received_bytes_ != 0)
    shared_.methods->received_bytes().add(std::exchange(received_bytes_, 0));
  if (sent_bytes_ != 0) shared_.methods->sent_bytes().add(std::exchange(sent_bytes_, 0));
}

void IoLoop::bury() {
  for (size_t i = 0; i < retired_.size(); ++i) {
    Connection* connection = retired_[i];
    if (connection->scheduled()) continue;  // still in a list; comes round again
    connections_.back()->place = connection->place;
    connections_[connection->place] = connections_.back();
    connections_.pop_back();
    delete connection;
    shared_.forget_connection();
    retired_[i--] = retired_.back();
    retired_.pop_back();
  }
}

void IoLoop::adopt(int fd, const Listener& listener, Peer peer) {
  add(std::make_unique<Connection>(*this, listener, fd, std::move(peer)));
}

void IoLoop::add(std::unique_ptr<Connection> connection) {
  Connection& added = *connection.release();
  added.place = connections_.size();
  connections_.push_back(&added);
  added.start();
  if (draining_) added.drain();
}

void IoLoop::mark_dirty(Connection& connection) {
  dirty_.push_back(&connection);
}
void IoLoop::mark_readable(Connection& connection) {
  readable_.push_back(&connection);
}
void IoLoop::retire(Connection& connection) {
  retired_.push_back(&connection);
}

bool IoLoop::make_room() {
  Connection* quietest = nullptr;
  for (size_t looks = std::min(kLooks, connections_.size()); looks > 0; --looks) {
    next_look_ = (next_look_ + 1) % connections_.size();
    Connection* connection = connections_[next_look_];
    if (connection->idle() &&
        (quietest == nullptr || connection->last_read() < quietest->last_read()))
      quietest = connection;
  }
  if (quietest != nullptr) quietest->dismiss();
  return quietest != nullptr;
}

void IoLoop::resume_grpc_connections() {
  for (Connection* connection : connections_) connection->resume_grpc();
}

void IoLoop::drain_connections() {
  draining_ = true;
  for (Connection* connection : connections_) connection->drain();
}

void IoLoop::end_calls(const Status& status) {
  for (Connection* connection : connections_) connection->end_calls(status);
}

void IoLoop::close_connections() {
  for (Connection* connection : connections_) connection->close();
}

}  // namespace keelson::transport
