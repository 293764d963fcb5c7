// Hashes of the whole state, on a thread of their own.
#pragma once

#include <atomic>
#include <functional>

#include "api/base/done.h"
#include "api/base/executor.h"
#include "api/model/store.h"
#include "backends/state/store/apply/apply_lock.h"
#include "backends/state/store/common.h"
#include "backends/state/store/compaction/removal.h"

namespace keelson::store {

class Hashes {
 public:
  // `wake` makes the apply thread look for work.
  Hashes(Common& common, Removal& removal, std::function<void()> wake);

  // Until then hashes are computed inline, so that the initial corruption check cannot time out.
  void start() { started_ = true; }
  void stop() { executor_.stop(); }

  // Thread-safe; as model::Store has them.
  void hash(base::Done<model::HashReply> done);
  void hash_kv(Revision revision, base::Done<model::HashReply> done);

  // A compaction removes nothing before the hash at its revision is known.
  void begin_compaction() KEELSON_WITH_TURN;

 private:
  void post(std::function<model::HashReply(engine::Engine&)> compute, base::Histogram& seconds,
            base::Done<model::HashReply> done);

  Common& common_;
  Removal& removal_;
  const std::function<void()> wake_;
  std::atomic<bool> of_compaction_{false};  // is being made
  std::atomic<bool> started_{false};
  base::Executor executor_;
};

}  // namespace keelson::store
