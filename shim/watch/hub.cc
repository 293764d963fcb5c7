#include "shim/watch/hub.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

#include "api/base/wake_batch.h"

namespace keelson::watch {

namespace {
// A turn that sends little is timed when the next wait needs the time anyway, and else once in so
// many; the others count as having taken as long, unless that was long.
constexpr size_t kUntimedTurns = 31;
constexpr size_t kFewMessages = 16;
constexpr base::Duration kShortTurn = std::chrono::microseconds(500);

// Whether it is a request of the client's, which may get an answer.
bool asks(const Command& command) {
  return std::visit(
      []<class What>(const What&) {
        return std::is_same_v<What, WatchSpec> || std::is_same_v<What, CancelCommand> ||
               std::is_same_v<What, ProgressCommand> || std::is_same_v<What, FinishCommand>;
      },
      command.what);
}
}  // namespace

Hub::Hub(Parts parts, HubOptions options)
    : rest_messages_(options.rest_messages),
      rest_(options.rest),
      store_(parts.store),
      clock_(parts.clock),
      fanout_(options, parts.store, parts.cluster, parts.random, parts.metrics),
      inbox_(options.inbox_bytes) {
  inbox_.reset(parts.store.published_revision(), false);
  set_relay(&inbox_);
  fanout_.on_history_read = [relay = relay_](StreamId stream, model::HistoryChunk chunk) {
    const base::Lock lock(relay->mutex);
    if (relay->inbox != nullptr)
      relay->inbox->post({.stream = stream, .what = HistoryCommand{std::move(chunk)}});
  };
}

Hub::~Hub() {
  stop();
}

void Hub::set_relay(Inbox* inbox) {
  const base::Lock lock(relay_->mutex);
  relay_->inbox = inbox;
}

void Hub::start(base::Threads& threads) {
  thread_ = threads.start("watch", [this] { run(); });
}

void Hub::stop() {
  set_relay(nullptr);
  inbox_.stop();
  thread_.reset();
}

StreamId Hub::open_stream(std::shared_ptr<StreamSink> sink, StreamOptions options) {
  StreamId id = next_stream_.fetch_add(1, std::memory_order_relaxed);
  inbox_.post({.stream = id, .what = OpenCommand{std::move(sink), std::move(options)}});
  return id;
}

void Hub::create(StreamId stream, WatchSpec spec) {
  inbox_.request({.stream = stream, .what = std::move(spec)}, store_);
}
void Hub::cancel(StreamId stream, int64_t watch_id) {
  inbox_.post({.stream = stream, .what = CancelCommand{watch_id}});
}
void Hub::progress(StreamId stream) {
  inbox_.request({.stream = stream, .what = ProgressCommand{}}, store_);
}
void Hub::writable(StreamId stream) {
  inbox_.post({.stream = stream, .what = WritableCommand{}});
}
void Hub::close_stream(StreamId stream) {
  inbox_.post({.stream = stream, .what = CloseCommand{}});
}
void Hub::finish_stream(StreamId stream, model::Error error) {
  inbox_.post({.stream = stream, .what = FinishCommand{error}});
}

void Hub::list(size_t limit, std::function<void(Listing)> done) {
  inbox_.post({.what = ListCommand{limit, std::move(done)}});
}

void Hub::on_events(std::span<const model::RevisionEvents> batch, Revision published) {
  inbox_.events(batch, published);
}
void Hub::on_compacted(Revision revision) {
  inbox_.compacted(revision);
}
void Hub::on_reset(Revision published, Revision, bool went_back) {
  inbox_.reset(published, went_back);
}
void Hub::on_leader(bool present) {
  inbox_.leader(present);
}

void Hub::execute(Command& command) {
  StreamId id = command.stream;
  std::visit(
      [&](auto& what) {
        using What = std::decay_t<decltype(what)>;
        if constexpr (std::is_same_v<What, OpenCommand>) {
          fanout_.open(id, std::move(what.sink), std::move(what.options), begun_);
        } else if constexpr (std::is_same_v<What, CloseCommand>) {
          fanout_.close(id);
        } else if constexpr (std::is_same_v<What, WatchSpec>) {
          fanout_.create(id, std::move(what), command.now);
        } else if constexpr (std::is_same_v<What, CancelCommand>) {
          fanout_.cancel(id, what.watch_id);
        } else if constexpr (std::is_same_v<What, ProgressCommand>) {
          fanout_.progress(id, command.now);
        } else if constexpr (std::is_same_v<What, WritableCommand>) {
          fanout_.writable(id);
        } else if constexpr (std::is_same_v<What, ListCommand>) {
          what.done(fanout_.list(what.limit));
        } else if constexpr (std::is_same_v<What, HistoryCommand>) {
          // Moved out, so that its memory returns before the hub sleeps.
          fanout_.history_read(id, model::HistoryChunk(std::move(what.chunk)));
        } else {
          fanout_.finish(id, what.error);
        }
      },
      command.what);
}

// What clients ask comes before what the store tells, so that a watch is there when its first
// events come. Two things turn that round: a watch that was asked for after the state was replaced
// must not end with the old one, and progress that is owed is told before the stream's next answer.
void Hub::execute_all() {
  const size_t replaced = mail_.reset ? mail_.reset->commands : 0;
  for (size_t i = 0; i < mail_.commands.size(); ++i) {
    Command& command = mail_.commands[i];
    if (mail_.reset && i == replaced) hear();
    if (i >= replaced && asks(command) && fanout_.owes_progress(command.stream)) {
      hear();
      fanout_.settle_progress(command.stream);
    }
    execute(command);
  }
}

// What the store told, once a turn.
void Hub::hear() {
  if (std::exchange(heard_, true)) return;
  if (mail_.reset) fanout_.reset(mail_.reset->published, mail_.reset->went_back);
  fanout_.skip_to(mail_.skipped);
  size_t begin = 0;
  for (auto [revision, end] : mail_.revisions) {
    fanout_.revision({revision, std::span(mail_.events).subspan(begin, end - begin)});
    begin = end;
  }
  fanout_.published(mail_.published);
  if (mail_.compacted >= 0) fanout_.compacted(mail_.compacted);
}

bool Hub::run_once() {
  mail_.clear();
  inbox_.take(mail_);
  begun_ = clock_.now();
  const base::WakeBatch batch;
  heard_ = false;
  if (mail_.leader == true) fanout_.leader(true);  // before streams that need one are opened
  execute_all();
  hear();
  if (mail_.leader == false) fanout_.leader(false);
  bool more = fanout_.serve(begun_);
  measure();
  inbox_.lose_interest(fanout_.take_ended());
  return more;
}

void Hub::measure() {
  end_.reset();
  const size_t messages = fanout_.turn_messages();
  if (messages == 0) return;
  if (untimed_ == 0 || messages > kFewMessages || fanout_.next_deadline()) {
    end_ = clock_.now();
    took_ = *end_ - begun_;
    untimed_ = took_ < kShortTurn ? kUntimedTurns : 0;
  } else {
    --untimed_;
  }
  fanout_.end_turn(took_);
}

std::optional<base::MonotonicTime> Hub::step() {
  while (run_once() || inbox_.ready()) {
  }
  return fanout_.next_deadline();
}

void Hub::run() {
  for (;;) {
    bool more = run_once();
    if (inbox_.stopped()) return;
    if (more) continue;
    if (fanout_.take_sent() >= rest_messages_) {
      inbox_.rest(rest_);
      continue;
    }
    std::optional<base::Duration> timeout;
    if (auto deadline = fanout_.next_deadline()) {
      timeout = std::max(*deadline - (end_ ? *end_ : clock_.now()), base::Duration(0));
    }
    inbox_.wait(timeout);
  }
}

}  // namespace keelson::watch
