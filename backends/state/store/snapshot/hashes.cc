#include "backends/state/store/snapshot/hashes.h"

#include <utility>

#include "api/base/seconds.h"
#include "api/model/job_error.h"

namespace keelson::store {

namespace {
// A client that does not wait for its response leaves the work here all the same.
constexpr size_t kMaxQueuedHashes = 1000;
}  // namespace

Hashes::Hashes(Common& common, Removal& removal, std::function<void()> wake)
    : common_(common),
      removal_(removal),
      wake_(std::move(wake)),
      executor_(common.parts.threads, common.parts.clock,
                {.name = "store-slow",
                 .max_queued = kMaxQueuedHashes,
                 .run_inline = common.options.stepped}) {}

void Hashes::post(std::function<model::HashReply(engine::Engine&)> compute,
                  base::Histogram& seconds, base::Done<model::HashReply> done) {
  auto job = [this, compute = std::move(compute), &seconds,
              done = std::move(done)](base::JobStatus status) mutable {
    model::HashReply reply;
    reply.error = model::error_of(status);
    if (reply.error != model::Error::kNone) return std::move(done)(reply);
    {
      const RemovalGate::Pinned pinned(removal_.gate());
      const base::MonotonicTime start = common_.parts.clock.now();
      const std::shared_ptr<engine::Engine> engine = common_.slot.share();
      reply = compute(*engine);
      reply.term = engine->applied_term();
      seconds.observe(base::seconds(common_.parts.clock.now() - start));
      std::move(done)(reply);
    }
    removal_.give_turn();
  };
  if (!started_) return job(base::JobStatus::kRun);
  executor_.post(std::move(job));
}

void Hashes::hash(base::Done<model::HashReply> done) {
  post([](engine::Engine& engine) { return engine.hash(); }, common_.metrics.hash_seconds,
       std::move(done));
}

void Hashes::hash_kv(Revision revision, base::Done<model::HashReply> done) {
  post([revision](engine::Engine& engine) { return engine.hash_kv(revision); },
       common_.metrics.hash_rev_seconds, std::move(done));
}

void Hashes::begin_compaction() {
  if (!common_.slot.writer().compaction_hash_pending() || of_compaction_.exchange(true)) return;
  auto job = [this, engine = common_.slot.share()](base::JobStatus status) mutable {
    if (status != base::JobStatus::kRun) return;
    engine->compute_compaction_hash();
    engine.reset();
    of_compaction_ = false;
    wake_();
  };
  if (!started_) return job(base::JobStatus::kRun);
  // A compaction must not depend on how many hashes clients request.
  executor_.post({.urgent = true}, std::move(job));
}

}  // namespace keelson::store
