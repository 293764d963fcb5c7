// When to compact by itself, and to which revision: etcd's two modes (v3compactor) as decisions,
// without a clock or thread of their own.
//
// Periodic: the revision is noted every tenth of the period, or of an hour if that is shorter. Once
// a period has passed, what is older than a period is compacted, and then again every period or
// hour. Revision: every five minutes all but the last so many revisions are compacted.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "api/base/clock.h"
#include "api/base/ids.h"

namespace keelson::store {

// The history that is kept. At most one of the first two is above 0; both 0: all of it.
struct Retention {
  base::Duration period{0};
  int64_t revisions = 0;
  int64_t min_revisions = 0;  // kept in either mode
};

// One thread at a time.
class AutoCompactor {
 public:
  // `shared`: other processes may compact the same log, and then what one of them has compacted
  // lately stands for a compaction of this one. Nobody need know who is set to do it.
  AutoCompactor(Retention retention, bool shared);

  base::Duration interval() const { return interval_; }  // between two looks; 0 if this is off
  // When to call look() next. After all time if this is off.
  base::MonotonicTime next() const { return next_; }

  struct State {
    Revision current = 0;
    Revision compacted = -1;
    bool leads = false;  // who does not lead only watches
    bool first = true;   // of the processes that share the log; the others wait for a look longer
  };
  // The revision to compact now. REQUIRES: this is on, and time does not go
  // back.
  std::optional<Revision> look(base::MonotonicTime now, const State& state);
  // What came of the last one. Nothing is asked for before that; a failed one is tried again at the
  // next look.
  void finished(bool done);

 private:
  Revision target(Revision current) const;
  void note(Revision current);
  bool done_by_another(Revision compacted);

  const Retention retention_;
  const bool shared_;
  base::Duration pause_{0};     // between two compactions
  base::Duration interval_{0};  // between two looks
  size_t most_noted_ = 0;
  base::MonotonicTime next_;

  std::optional<base::MonotonicTime> begun_;
  base::MonotonicTime last_;           // the last compaction that was done
  std::deque<Revision> noted_;         // the first one is that of a period ago
  Revision compacted_ = -1;            // as last seen, or done by this one
  Revision last_target_ = 0;           // at the look before; 0 while there was none
  Revision done_ = 0;                  // the last one done by this one
  std::optional<Revision> under_way_;  // asked for at asked_
  base::MonotonicTime asked_;
};

}  // namespace keelson::store
