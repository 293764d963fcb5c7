// Hashes of the whole state, on a thread of their own.
#pragma once

#include <atomic>
#include <functional>

#include "api/base/done.h"
#include "api/model/store.h"
#include "backends/store/apply/turn.h"
#include "backends/store/common.h"
#include "backends/store/compaction/removal.h"
#include "backends/store/worker.h"

namespace keelson::store {

class Hashes {
 public:
  // `wake` makes the apply thread look for work.
  Hashes(Common& common, Removal& removal, std::function<void()> wake);

  void start();
  void stop();  // after those that were asked for

  // Thread-safe; as model::Store has them.
  void hash(base::Done<model::HashReply> done);
  void hash_kv(Revision revision, base::Done<model::HashReply> done);

  // A compaction removes nothing before the hash at its revision is known.
  void begin_compaction() KEELSON_WITH_TURN;

 private:
  bool refuse_more(base::Done<model::HashReply>& done) const;
  void post(Worker::Job job);

  Common& common_;
  Removal& removal_;
  const std::function<void()> wake_;
  Worker worker_;
  std::atomic<bool> of_compaction_{false};  // is being made
};

}  // namespace keelson::store
