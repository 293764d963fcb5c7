#include "backends/state/store/read/barriers.h"

#include <utility>

#include "api/base/check.h"
#include "backends/state/store/read/read_queue.h"

namespace keelson::store {

Barriers::Barriers(const Environment& env, const Dependencies& deps)
    : env_(env),
      deps_(deps),
      readers_(env.make_executor({"store-read", kRangeReaders, kMaxQueuedReads})) {}

void Barriers::complete(std::vector<Waiting> reads, model::Error error) {
  for (Waiting& read : reads) std::move(read.done)(error);
}

void Barriers::pass(base::Done<model::Error> done, bool offload) {
  if (deps_.member.stopped()) return std::move(done)(model::Error::kStopped);
  deps_.log.read_barrier(
      [this, offload, done = std::move(done)](backends::BarrierReply reply) mutable {
        if (reply.error == model::Error::kNone)
          return wait_for_entry(reply.index, std::move(done), offload);
        env_.metrics.read_indexes_failed.add();
        std::move(done)(reply.error);
      });
}

void Barriers::wait_for_entry(Index index, base::Done<model::Error> done, bool offload) {
  // With no installation pending, the engine is the one that the index refers to.
  const Installs installs = deps_.log_state.installs();
  const bool published = !installs.pending() && deps_.slot.read()->applied_index() >= index;
  if (published && (!offload || deps_.log.sole_writer())) [[likely]]
    return std::move(done)(model::Error::kNone);
  if (offload) {
    done = [this, read = std::move(done)](model::Error error) mutable {
      if (error != model::Error::kNone) return std::move(read)(error);
      post_read(readers_, std::move(read));
    };
  }
  if (published) return std::move(done)(model::Error::kNone);
  behind_.add({index, installs.announced, env_.clock.now(), std::move(done)});
  // The count is read first, so that the applied index is not that of an earlier state.
  const uint32_t installed = deps_.log_state.installs().published;
  const Index applied = deps_.slot.read()->applied_index();
  if (applied >= index && installed >= installs.announced) release(applied, installed);
  if (deps_.member.stopped()) complete(behind_.take_all(), model::Error::kStopped);
}

void Barriers::wait_with_retries(base::MonotonicTime started, base::Done<model::Error> done) {
  wait_for_range([this, started, done = std::move(done)](model::Error error) mutable {
    const bool late = env_.clock.now() - started >= env_.request_timeout();
    if (error == model::Error::kNone || late || deps_.member.stopped())
      return std::move(done)(error);
    auto retry = [this, started, done = std::move(done)](model::Error ended) mutable {
      if (ended != model::Error::kNone) return std::move(done)(ended);
      wait_with_retries(started, std::move(done));
    };
    failed_.add({.index = {}, .started = started, .done = std::move(retry)});
    if (deps_.member.stopped()) complete(failed_.take_all(), model::Error::kStopped);
  });
}

void Barriers::release(Index applied, uint32_t installs) {
  const auto reached = [&](const Waiting& read) {
    return read.index <= applied && read.installs <= installs;
  };
  complete(behind_.take_if(reached), model::Error::kNone);
}

void Barriers::on_published(Index applied) {
  release(applied, deps_.log_state.installs().published);
}

void Barriers::retry_failed() {
  complete(failed_.take_all(), model::Error::kNone);
}

void Barriers::expire(base::MonotonicTime now) {
  for (WaitList<Waiting>* list : {&behind_, &failed_}) {
    std::vector<Waiting> late = list->take_if(
        [&](const Waiting& read) { return now - read.started > env_.request_timeout(); });
    env_.metrics.slow_read_indexes.add(late.size());
    complete(std::move(late), model::Error::kTimeout);
  }
}

void Barriers::stop() {
  KEELSON_CHECK(deps_.member.stopped(), "reads that come later must see the stop");
  readers_.stop();
  complete(behind_.take_all(), model::Error::kStopped);
  complete(failed_.take_all(), model::Error::kStopped);
}

}  // namespace keelson::store
