#include "tests/shim/transport/test_streams.h"

#include <algorithm>
#include <future>
#include <utility>

#include "shim/transport/io/io_loop.h"

namespace keelson::transport {

class EndReceiver final : public base::HttpReceiver {
 public:
  explicit EndReceiver(std::shared_ptr<End> end) : end_(std::move(end)) {}

  void on_head(base::HttpResponse head) override {
    change([&] {
      end_->head = std::move(head);
      end_->has_head = true;
    });
  }
  bool on_data(std::string_view piece) override {
    bool held = false;
    change([&] {
      end_->count += piece.size();
      end_->largest = std::max(end_->largest, piece.size());
      if (end_->keeps) end_->body += piece;
      held = end_->held_ = end_->paused_;
    });
    return !held;
  }
  void on_whole() override {
    change([&] { end_->whole = true; });
  }
  void on_writable() override {
    change([&] { ++end_->writable; });
  }
  void on_end(std::string_view error) override {
    change([&] {
      end_->ended = true;
      end_->error = error;
    });
  }

 private:
  template <class F>
  void change(F f) {
    std::lock_guard lock(end_->mutex_);
    f();
    end_->changed_.notify_all();
  }
  const std::shared_ptr<End> end_;
};

namespace {

// Sends each piece back, and takes no more than goes out.
class Echo final : public base::HttpReceiver {
 public:
  Echo(std::unique_ptr<base::HttpReceiver> next, std::shared_ptr<base::HttpAnswer> answer)
      : next_(std::move(next)), answer_(std::move(answer)) {
    answer_->respond({200, {{"content-type", "application/octet-stream"}}, ""});
  }
  bool on_data(std::string_view piece) override {
    answer_->send(base::Payload(std::string(piece)));
    full_ = answer_->queued_bytes() >= 1 << 20;
    return next_->on_data(piece) && !full_;
  }
  void on_whole() override {
    answer_->finish();
    next_->on_whole();
  }
  void on_writable() override {
    if (std::exchange(full_, false)) answer_->read_on();
  }
  void on_end(std::string_view error) override { next_->on_end(error); }

 private:
  const std::unique_ptr<base::HttpReceiver> next_;
  const std::shared_ptr<base::HttpAnswer> answer_;
  bool full_ = false;
};

class Sink final : public base::HttpReceiver {
 public:
  Sink(std::unique_ptr<base::HttpReceiver> next, std::shared_ptr<base::HttpAnswer> answer)
      : next_(std::move(next)), answer_(std::move(answer)) {}
  bool on_data(std::string_view piece) override {
    count_ += piece.size();
    return next_->on_data(piece);
  }
  void on_whole() override {
    answer_->respond({200, {}, std::to_string(count_)});
    answer_->finish();
    next_->on_whole();
  }
  void on_end(std::string_view error) override { next_->on_end(error); }

 private:
  const std::unique_ptr<base::HttpReceiver> next_;
  const std::shared_ptr<base::HttpAnswer> answer_;
  size_t count_ = 0;
};

class Flood final : public base::HttpReceiver {
 public:
  Flood(std::unique_ptr<base::HttpReceiver> next, std::shared_ptr<base::HttpAnswer> answer,
        int left, std::atomic<size_t>& most)
      : next_(std::move(next)), answer_(std::move(answer)), left_(left), most_(most) {
    answer_->respond({});
    on_writable();
  }
  bool on_data(std::string_view piece) override { return next_->on_data(piece); }
  void on_whole() override { next_->on_whole(); }
  void on_writable() override {
    while (left_ > 0 && answer_->queued_bytes() < 1 << 20) {
      answer_->send(base::Payload(std::string(64 << 10, 'f')));
      most_ = std::max(most_.load(), answer_->queued_bytes());
      if (--left_ == 0) answer_->finish();
    }
  }
  void on_end(std::string_view error) override { next_->on_end(error); }

 private:
  const std::unique_ptr<base::HttpReceiver> next_;
  const std::shared_ptr<base::HttpAnswer> answer_;
  int left_;
  std::atomic<size_t>& most_;
};

}  // namespace

bool End::wait(const std::function<bool()>& until) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, std::chrono::seconds(10), until);
}

size_t End::bytes() const {
  std::lock_guard lock(mutex_);
  return count;
}

void End::pause(bool on) {
  std::lock_guard lock(mutex_);
  paused_ = on;
  if (!on && std::exchange(held_, false)) sender->read_on();
}

std::unique_ptr<base::HttpReceiver> End::receiver(std::shared_ptr<base::HttpSender> to) {
  sender = std::move(to);
  return std::make_unique<EndReceiver>(shared_from_this());
}

base::HttpStreamRoutes TestStreams::routes() {
  return [this](const base::HttpRequest& head) -> base::HttpStreamHandler {
    if (!head.path.starts_with("/stream/")) return nullptr;
    return [this](const base::HttpRequest& request, const std::shared_ptr<base::HttpAnswer>& to) {
      return open(request, to);
    };
  };
}

std::shared_ptr<End> TestStreams::end(size_t n) {
  std::unique_lock lock(mutex_);
  begun_.wait_for(lock, std::chrono::seconds(10), [&] { return ends_.size() > n; });
  return ends_.at(n);
}

std::unique_ptr<base::HttpReceiver> TestStreams::open(
    const base::HttpRequest& head, const std::shared_ptr<base::HttpAnswer>& answer) {
  auto end = std::make_shared<End>();
  end->keeps = false;
  end->pause(pauses);
  std::unique_ptr<base::HttpReceiver> receiver = end->receiver(answer);
  {
    std::lock_guard lock(mutex_);
    ends_.push_back(end);
    begun_.notify_all();
  }
  if (head.path == "/stream/echo") return std::make_unique<Echo>(std::move(receiver), answer);
  if (head.path == "/stream/sink") return std::make_unique<Sink>(std::move(receiver), answer);
  if (head.path == "/stream/flood")
    return std::make_unique<Flood>(std::move(receiver), answer, std::stoi(head.query), most_queued);
  if (head.path == "/stream/refuse") {
    answer->respond({409, {}, "no"});
    answer->finish();
  }
  if (head.path == "/stream/stop") {
    answer->cancel();
    IoLoop::current()->post([] { IoLoop::current()->end_calls(server_stopped()); });
  }
  if (head.path == "/stream/open") answer->respond({200, {{"x-peer", head.peer.address}}, ""});
  return receiver;
}

std::shared_ptr<End> open(base::HttpClient& client, base::HttpAsk ask) {
  auto end = std::make_shared<End>();
  client.open(std::move(ask), [&](std::shared_ptr<base::HttpSender> sender) {
    return end->receiver(std::move(sender));
  });
  return end;
}

base::HttpAsk ask_for(uint16_t port, const std::string& method, const std::string& path,
                      std::string body) {
  base::HttpAsk ask;
  ask.target = {"127.0.0.1", port, false};
  ask.request.method = method;
  ask.request.path = path;
  ask.request.body = std::move(body);
  return ask;
}

base::HttpResult ask(base::HttpClient& client, base::HttpAsk ask, size_t most) {
  std::promise<base::HttpResult> result;
  base::ask(client, std::move(ask), most,
            [&](base::HttpResult got) { result.set_value(std::move(got)); });
  return result.get_future().get();
}

}  // namespace keelson::transport
