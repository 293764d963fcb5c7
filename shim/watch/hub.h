// The watch hub: turns committed revisions into watch answers, for any number of streams.
//
// One thread of its own moves everything (fanout.h); whoever applies commits, and the io threads,
// only leave something in its inbox. Delivery is by cursor over shared serialised blocks, see
// group.h.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "api/base/clock.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"
#include "api/base/random.h"
#include "api/base/threads.h"
#include "api/model/cluster.h"
#include "api/model/event_sink.h"
#include "api/model/store.h"
#include "shim/watch/fanout.h"
#include "shim/watch/inbox.h"
#include "shim/watch/sink.h"

namespace keelson::watch {

// Thread-safe except where noted. Everything in Parts outlives the hub. The hub takes what the
// store reports from the moment it is the store's sink; reset() tells it where the store stands by
// then.
class Hub : public model::EventSink {
 public:
  struct Parts {
    model::StoreHistory& store;
    model::Cluster& cluster;
    base::Clock& clock;
    base::Random& random;  // used by the hub's thread only
    base::Registry& metrics;
  };
  Hub(Parts parts, HubOptions options);
  ~Hub() override;  // stops

  // Starts the thread. Without it run_once() drives the hub, from one thread.
  void start(base::Threads& threads);
  // Ends the thread; later calls have no effect. Streams get no more answers.
  void stop();

  // --- clients; called by the service, in the order of a stream's requests, when they are read: a
  // watch without a start begins where the store stands at the call of create() ---
  StreamId open_stream(std::shared_ptr<StreamSink> sink, StreamOptions options);
  void create(StreamId stream, WatchSpec spec);
  void cancel(StreamId stream, int64_t watch_id);
  void progress(StreamId stream);
  void writable(StreamId stream);  // the stream's queue has drained
  // The client is gone: nothing more is sent.
  void close_stream(StreamId stream);
  // Ends the stream after the answers to earlier requests.
  void finish_stream(StreamId stream, model::Error error);

  // Calls `done` on the hub's thread with Fanout::list(); never once the hub has stopped.
  void list(size_t limit, std::function<void(Listing)> done);

  // --- model::EventSink ---
  void on_events(std::span<const model::RevisionEvents> batch, Revision published) override;
  void on_compacted(Revision revision) override;
  void on_reset(Revision published, Revision compacted, bool went_back) override;
  void on_leader(bool present) override;

  // One turn: takes what waits and works on it, bounded. True if there is more to do at once. For
  // the thread, and for tests without one.
  bool run_once();
  // Does all that is due, in place of the thread. When it is due again though nothing has come.
  std::optional<base::MonotonicTime> step();
  // For tests, between turns.
  const Fanout& fanout() const { return fanout_; }

 private:
  // A read of history may end after the hub.
  struct Relay {
    base::Mutex mutex;
    Inbox* inbox ABSL_GUARDED_BY(mutex) = nullptr;
  };

  void set_relay(Inbox* inbox);
  void run();
  void execute_all();
  void execute(Command& command);
  void hear();
  void measure();

  const size_t rest_messages_;
  const base::Duration rest_;
  model::StoreHistory& store_;
  base::Clock& clock_;
  Fanout fanout_;
  Inbox inbox_;
  const std::shared_ptr<Relay> relay_ = std::make_shared<Relay>();
  Inbox::Mail mail_;
  bool heard_ = false;  // what the store tells in it
  // Of the present turn: its beginning, and its end if that was looked at.
  base::MonotonicTime begun_;
  std::optional<base::MonotonicTime> end_;
  base::Duration took_{0};  // the last timed turn
  size_t untimed_ = 0;      // turns to come that need not be timed
  std::atomic<StreamId> next_stream_{1};
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::watch
