#include "backends/state/store/snapshot/hashes.h"

#include <chrono>
#include <utility>

#include "api/base/check.h"
#include "api/base/injected_bug.h"
#include "api/base/seconds.h"
#include "api/model/job_error.h"

namespace keelson::store {

namespace {
// A client that does not wait for its response leaves the work here all the same.
constexpr size_t kMaxQueuedHashes = 1000;
}  // namespace

Hashes::Hashes(const Environment& env, const Dependencies& deps)
    : env_(env),
      deps_(deps),
      executor_(env.make_executor({.name = "store-slow",
                                   .max_queued = kMaxQueuedHashes,
                                   .hold_back = [this] { return yield_pause(); }})) {}

// Hashes that follow each other without a gap would starve the removal of compacted rows.
base::Duration Hashes::yield_pause() const {
  if (KEELSON_INJECTED(env_.options.injected_deadlock == InjectedDeadlock::kHashWaitsForRemoval) &&
      yield_until_.load() != base::MonotonicTime())
    return std::chrono::seconds(1);
  return deps_.gate.yield_pause(yield_until_);
}

void Hashes::post(std::function<model::HashReply(engine::Engine&)> compute,
                  base::Histogram& seconds, base::Done<model::HashReply> done) {
  auto job = [this, compute = std::move(compute), &seconds,
              done = std::move(done)](base::JobStatus status) mutable {
    model::HashReply reply;
    reply.error = model::error_of(status);
    if (reply.error != model::Error::kNone) return std::move(done)(reply);
    {
      const RemovalGate::Pinned pinned(deps_.gate);
      const base::MonotonicTime start = env_.clock.now();
      const std::shared_ptr<engine::Engine> engine = deps_.slot.share();
      reply = compute(*engine);
      reply.term = engine->applied_term();
      seconds.observe(base::seconds(env_.clock.now() - start));
      std::move(done)(reply);
    }
    yield_until_ = deps_.gate.begin_yield();
  };
  if (!started_) return job(base::JobStatus::kRun);
  executor_.post(std::move(job));
}

void Hashes::hash(base::Done<model::HashReply> done) {
  post([](engine::Engine& engine) { return engine.hash(); }, env_.metrics.hash_seconds,
       std::move(done));
}

void Hashes::hash_kv(Revision revision, base::Done<model::HashReply> done) {
  post([revision](engine::Engine& engine) { return engine.hash_kv(revision); },
       env_.metrics.hash_rev_seconds, std::move(done));
}

void Hashes::hash_pending_compaction() {
  if (!deps_.slot.applied().compaction_hash_pending() || hashing_compaction_.exchange(true)) return;
  auto job = [this, engine = deps_.slot.share()](base::JobStatus status) mutable {
    if (status != base::JobStatus::kRun) return;
    engine->compute_compaction_hash();
    engine.reset();
    hashing_compaction_ = false;
    deps_.wake();
  };
  KEELSON_CHECK(started_, "compactions are hashed only after the recovery");
  // A compaction must not depend on how many hashes clients request.
  executor_.post({.urgent = true}, std::move(job));
}

}  // namespace keelson::store
