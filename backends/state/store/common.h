// What all parts of a store work with.
//
// A part owns its state and says in its header which thread may call what; what is here may be used
// from any thread where nothing else stands. No part holds a lock while it calls another one, the
// log, or whoever asked.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "api/base/check.h"
#include "api/base/clock.h"
#include "api/base/ids.h"
#include "api/base/request_timeout.h"
#include "api/model/event_sink.h"
#include "backends/contract/log.h"
#include "backends/state/store/apply/engine_slot.h"
#include "backends/state/store/log_state.h"
#include "backends/state/store/make_store.h"
#include "backends/state/store/metrics/store_metrics.h"
#include "backends/state/store/values/make_engine.h"

namespace keelson::store {

struct Common {
  Common(StoreOptions with, const StoreParts& from)
      : options(std::move(with)),
        parts(from),
        raft(from.log.raft_membership()),
        database(from.log.shared_database()),
        leaderless(database != nullptr),
        metrics(from.metrics),
        unreadable(from.clock, from.logger),
        slot(new_engine()) {
    KEELSON_CHECK(raft == nullptr || database == nullptr, "a log is of one kind");
  }

  // For the state that the log delivers next.
  std::shared_ptr<engine::Engine> new_engine() {
    return std::make_shared<engine::Engine>(
        engine::EngineOptions{.min_lease_ttl_seconds = options.min_lease_ttl_seconds,
                              .max_learners = options.members.max_learners,
                              .leaderless = leaderless,
                              .hash_key = options.hash_key,
                              .cache = cache_options(options, parts.log.values(), unreadable)});
  }
  base::Duration request_timeout() const { return base::request_timeout(options.election_timeout); }
  MemberId self() const { return MemberId(member.load()); }

  const StoreOptions options;
  const StoreParts parts;
  backends::RaftMembership* const raft;      // null unless the log has one
  backends::SharedDatabase* const database;  // likewise
  const bool leaderless;                     // it has a `database`
  StoreMetrics metrics;
  UnreadableValues unreadable;
  EngineSlot slot;
  LogState log_state{options.election_timeout};
  model::EventSink* sink = nullptr;  // set before the start, and called by the apply thread

  std::atomic<uint64_t> cluster{0}, member{0};  // 0: not known yet
  std::atomic<bool> stopped{false};
  // Set by AuthGuard, before readers can see the state that they describe.
  std::atomic<bool> auth_required{false}, unchecked_writes{false};
  std::atomic<uint64_t> auth_revision{1};
  std::atomic<bool> learner{false};  // this member has no vote, by what was applied
};

}  // namespace keelson::store
