// What the cluster has committed, as its members tell it: whoever tells it first says what is
// true, and nobody may tell it otherwise.
//
//   - one leader in a term
//   - one entry at an index, whoever hands it out and whenever
//   - one history: revisions without gaps, the same changes in each at every member
//   - a write is done once, and never if its client was told that it was not
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/event.h"
#include "api/model/store.h"
#include "backends/contract/log.h"
#include "tests/sim/trace.h"

namespace keelson::sim {

struct Change {
  Revision mod = 0, create = 0;
  std::string key, value;
  bool deleted = false;
  LeaseId lease = 0;
  friend bool operator==(const Change&, const Change&) = default;
};

class Truth {
 public:
  explicit Truth(Trace& trace) : trace_(trace) {}

  // --- members tell ---
  void leads(MemberId leader, Term term);
  void committed(std::span<const backends::LogEntry> entries);
  void shown(std::span<const model::RevisionEvents> batch);
  // What a member has found on its disk, or was sent by another one.
  void recovered(model::Store& store);

  // --- writes; each has a number, with which its value begins ---
  uint64_t begin_write() {
    writes_.emplace_back();
    return writes_.size() - 1;
  }
  void refused(uint64_t write);

  // --- to be looked up ---
  // Its removal is committed.
  bool removed(MemberId member) const { return removed_.contains(member); }
  Revision latest() const { return static_cast<Revision>(revisions_.size()) + 1; }
  // REQUIRES: 2 <= revision <= latest().
  const std::vector<Change>& changes(Revision revision) const {
    return revisions_[static_cast<size_t>(revision) - 2];
  }
  // What a read at that revision finds, or null.
  const Change* live(const std::string& key, Revision revision) const;
  // Likewise, in the order of the keys that begin with `prefix`.
  std::vector<const Change*> live_all(const std::string& prefix, Revision revision) const;

  // Called for every command when it is first committed.
  std::vector<std::function<void(Index index, std::string_view data)>> on_command;

 private:
  struct Entry {
    Term term;
    uint64_t data = 0;
  };
  struct Write {
    Revision done = 0;
    bool refused = false;
  };
  void add(Revision revision, std::vector<Change> changes);

  Trace& trace_;
  std::map<Term, MemberId> leaders_;
  std::set<MemberId> removed_;
  std::map<Index, Entry> entries_;
  std::vector<std::vector<Change>> revisions_;
  std::map<std::string, std::vector<Change>, std::less<>> keys_;
  std::vector<Write> writes_ = std::vector<Write>(1);
};

}  // namespace keelson::sim
