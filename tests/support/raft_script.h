// Raft's members, driven by hand: one command a line, and what happens as text. Nothing moves by
// itself but disks and stores, which are at once done unless they are told to be slow.
//
//   limits MESSAGES BYTES APPEND   of the appends under way to one member, and of one append
//   members N                      1 to N, with the log that adds them
//   add N                          a member without anything, to be joined by a change
//   log N TERM...                  entries that it has, saved and not committed, behind its log
//   term N TERM                    it has heard of that term
//   tick N [TIMES]                 10 ticks without a leader are an election timeout
//   campaign N
//   propose N TEXT...              an entry each
//   change N add|learner|remove M
//   read N ID
//   transfer N M
//   trial N                        N begins a trial election, or repeats its requests
//   won N                          whether it has won that
//   compact N INDEX
//   unreachable N M                N hears that messages to M may be lost
//   crash N                        what was not saved is lost
//   start N
//   slow N disk|store              its saves wait for `save`, committed entries for `apply`
//   fast N                         neither waits any more
//   save N, apply N [TIMES]        the oldest save; entries
//   deliver [FILTER]               what is under way now, in order: 1>2, 1>, >2, a type or several
//   deliver-back [FILTER]          the same, the last one first
//   deliver-one [FILTER]           only the first
//   drop [FILTER]
//   settle                         delivers until nothing is under way
//   show                           all members; and what a leader knows of the others
//   quietly COMMAND                prints nothing
//
// Printed are messages when they are sent, members whose state has changed, and reads that are
// done.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "tests/support/raft_member.h"

namespace keelson::tests {

class RaftScript {
 public:
  RaftScript();
  // What happened, in lines.
  std::string run(const std::string& command);
  // "" as long as no invariant is broken.
  const std::string& complaint() const { return witness_.complaint(); }

 private:
  using Words = std::istringstream;
  using Filter = std::vector<std::string>;

  void act(const std::string& verb, Words& words);
  void set_the_scene(const std::string& verb, Words& words);
  bool ask(const std::string& verb, Words& words);   // false: no such command
  bool fate(const std::string& verb, Words& words);  // likewise
  void place(MemberId id, RaftDisk disk);
  RaftMember& member(Words& words);
  void work(RaftMember& member);  // what its disk and store can do now, and prints its state
  void send(core::Message message);
  void deliver(const core::Message& message);
  void lose(const core::Message& message);
  std::deque<core::Message> take(Words& words);
  void show();

  SeededRandom random_{1};
  std::unique_ptr<base::Random> timeouts_;
  RaftWitness witness_;
  RaftWorld world_;
  core::Config config_;
  std::map<MemberId, std::unique_ptr<RaftMember>> members_;
  std::map<MemberId, std::string> shown_;
  std::set<MemberId> slow_disks_, slow_stores_;
  std::deque<core::Message> wire_;
  std::string out_;
  bool quiet_ = false;
};

}  // namespace keelson::tests
