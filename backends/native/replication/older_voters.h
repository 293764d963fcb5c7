// Whether a quorum with etcd or an earlier release in it could do without a leader whose write is
// overdue. Such an older voter runs no trial elections, so the leader tests the disks itself: a
// voter passes if it acknowledges a new entry within an election timeout.
//
// A connected voter counts only if it has passed. Its silence is no sign of a broken link, because
// etcd responds to nothing during a sync. Only a voter that the transport has lost may be well
// without having shown it.
//
// One object serves one overdue write. Pure and not thread-safe.
#pragma once

#include <cstdint>
#include <set>

#include "api/base/ids.h"
#include "backends/native/replication/leader_facts.h"

namespace keelson::native {

enum class OlderQuorum : uint8_t {
  kNone,
  kPossible,  // it needs a disconnected voter, which may be behind a broken link, or down
  kTested,    // all of its voters have passed
};

class OlderVoters {
 public:
  explicit OlderVoters(uint64_t election_ticks) : election_ticks_(election_ticks) {}

  // Call it on every tick.
  void tick(const LeaderFacts& facts);
  // As of the last tick.
  OlderQuorum quorum() const { return quorum_; }
  // Whether the caller must propose an entry, because the test has none. True once for each test.
  bool take_missing_entry();

 private:
  enum class Stage : uint8_t {
    kNotBegun,
    kAwaitingEntry,  // the next one that the log gets
    kEntryProposed,  // as above, and take_missing_entry() has asked for it
    kRunning,        // for an election timeout from when the log has the entry
    kEnded,
  };

  void begin_test(const LeaderFacts& facts);
  void advance_test(const LeaderFacts& facts);
  void record_results(const LeaderFacts& facts);
  bool next_test_is_due(const LeaderFacts& facts) const;
  OlderQuorum count_quorum(const LeaderFacts& facts) const;

  uint64_t election_ticks_;
  Stage stage_ = Stage::kNotBegun;
  Index entry_;
  uint64_t entry_age_ = 0;     // in ticks, from kRunning on
  std::set<MemberId> older_;   // by their last response to a request for a trial
  std::set<MemberId> passed_;  // the latest test that has a result for them
  OlderQuorum quorum_ = OlderQuorum::kNone;
};

}  // namespace keelson::native
