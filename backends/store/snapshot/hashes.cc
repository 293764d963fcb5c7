#include "backends/store/snapshot/hashes.h"

#include <utility>

#include "api/base/seconds.h"

namespace keelson::store {

Hashes::Hashes(Common& common, Removal& removal, std::function<void()> wake)
    : common_(common), removal_(removal), wake_(std::move(wake)) {}

void Hashes::start() {
  worker_.start(common_.parts.threads, "store-slow");
}
void Hashes::stop() {
  worker_.stop();
}

// Whoever asks and does not wait for the answer leaves the work here all the same.
bool Hashes::refuse_more(base::Done<model::HashReply>& done) const {
  constexpr size_t kMostWaiting = 1000;
  if (worker_.waiting() < kMostWaiting) return false;
  model::HashReply refused;
  refused.error = model::Error::kRequestTooManyRequests;
  std::move(done)(refused);
  return true;
}

// Runs what pins rows, then lets removal have its turn.
void Hashes::post(Worker::Job job) {
  worker_.post([this, job = std::move(job)]() mutable {
    {
      RemovalGate::Pinned pinned(removal_.gate());
      std::move(job)();
    }
    removal_.give_turn();
  });
}

void Hashes::hash(base::Done<model::HashReply> done) {
  if (refuse_more(done)) return;
  post([this, done = std::move(done)]() mutable {
    const base::MonotonicTime start = common_.parts.clock.now();
    std::shared_ptr<engine::Engine> engine = common_.slot.share();
    model::HashReply reply = engine->hash();
    reply.term = engine->applied_term();
    common_.metrics.hash_seconds.observe(base::seconds(common_.parts.clock.now() - start));
    std::move(done)(reply);
  });
}

void Hashes::hash_kv(Revision revision, base::Done<model::HashReply> done) {
  if (refuse_more(done)) return;
  post([this, revision, done = std::move(done)]() mutable {
    const base::MonotonicTime start = common_.parts.clock.now();
    std::shared_ptr<engine::Engine> engine = common_.slot.share();
    model::HashReply reply = engine->hash_kv(revision);
    reply.term = engine->applied_term();
    common_.metrics.hash_rev_seconds.observe(base::seconds(common_.parts.clock.now() - start));
    std::move(done)(reply);
  });
}

void Hashes::begin_compaction() {
  if (!common_.slot.writer().compaction_hash_pending() || of_compaction_.exchange(true)) return;
  worker_.post_first([this, held = common_.slot.share()]() mutable {
    held->compute_compaction_hash();
    held.reset();
    of_compaction_ = false;
    wake_();
  });
}

}  // namespace keelson::store
