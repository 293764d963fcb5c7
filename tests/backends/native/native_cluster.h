// A fixture of native logs that form a cluster, on simulated disks and one thread.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/backends/native/native_harness.h"
#include "tests/support/local_network.h"
#include "tests/support/manual_threads.h"
#include "tests/support/status.h"

namespace keelson::tests {

class NativeCluster : public testing::Test {
 protected:
  struct Member {
    Member(uint64_t seed, ManualClock& clock) : disk(seed), threads(clock) {}
    // Does all that is due.
    void step() { threads.settle(); }

    SimDisk disk;
    ManualThreads threads;
    std::unique_ptr<crypt::KeyManager> keys;  // null: nothing is encrypted
    bool paused = false;                      // its workers do not run
    std::unique_ptr<HistoryListener> listener;
    std::unique_ptr<native::NativeLog> log;
  };

  static std::vector<std::string> url(int number) {
    return {"http://m" + std::to_string(number) + ":2380"};
  }
  native::NativeOptions options(int number, int initial_members) {
    native::NativeOptions out = Life::small();
    out.name = "m" + std::to_string(number);
    out.peer_urls = url(number);
    out.seed = static_cast<uint64_t>(number);
    out.segment_bytes = segment_bytes_;
    out.checkpoint_bytes = checkpoint_bytes_;
    out.kept_entries = catchup_entries_;
    for (int i = 1; i <= initial_members; ++i) {
      out.initial_members.push_back({{}, "m" + std::to_string(i), url(i), {}, false});
    }
    out.fatal = [this](const std::string& why) { ends_.push_back(why); };
    return out;
  }
  Member& start(int number, native::NativeOptions with) {
    if (!members_.contains(number)) {
      members_[number] = std::make_unique<Member>(static_cast<uint64_t>(number), clock_);
    }
    Member& member = *members_[number];
    member.listener = std::make_unique<HistoryListener>();
    native::NativeParts parts{member.disk, digests_, clock_, member.threads, logger_, metrics_};
    parts.key_manager = member.keys.get();
    parts.connect = [this, number](const backends::Identity& identity, node::Inbound& inbound) {
      return network_.connect(identity.member, inbound, url(number).front());
    };
    member.log = std::make_unique<native::NativeLog>(std::move(with), parts);
    EXPECT_OK(member.log->start(*member.listener));
    return member;
  }
  void start_all(int count) {
    for (int i = 1; i <= count; ++i) start(i, options(i, count));
  }
  void crash(int number) {
    Member& member = *members_[number];
    member.disk.crash();
    member.log.reset();
  }

  // Time goes by in steps until the condition holds.
  template <class Condition>
  bool run_until(Condition condition, base::Duration at_most = std::chrono::seconds(30),
                 base::Duration step = std::chrono::milliseconds(10)) {
    const base::MonotonicTime end = clock_.now() + at_most;
    while (clock_.now() < end) {
      // A store that applies what it is given at once.
      for (int quiet = 0; quiet < 2; quiet = network_.deliver() ? 0 : quiet + 1) {
        for (auto& [number, member] : members_) {
          if (member->log == nullptr || member->paused) continue;
          member->step();
          if (const Index committed = member->log->status().committed; committed != Index()) {
            member->log->on_applied(committed);  // without copying the history
          } else if (!member->listener->history().empty()) {
            member->log->on_applied(Index(member->listener->history().rbegin()->first));
          }
        }
      }
      if (condition()) return true;
      clock_.advance(step);
    }
    return false;
  }
  // The number of the member that leads; 0 if there is none.
  int leader() {
    for (auto& [number, member] : members_) {
      if (member->log != nullptr && member->listener->leadership().is_leader) return number;
    }
    return 0;
  }
  bool propose(int number, backends::ProposalId id, std::string data) {
    HistoryListener& listener = *members_[number]->listener;
    std::vector<backends::Proposal> one(1);
    one[0].id = id;
    one[0].data = std::move(data);
    members_[number]->log->append(std::move(one));
    return run_until([&] { return listener.proposed(id) || listener.failed().contains(id); }) &&
           listener.proposed(id);
  }
  bool change(int number, backends::ProposalId id, model::MembershipChange what) {
    HistoryListener& listener = *members_[number]->listener;
    std::vector<backends::Proposal> one(1);
    one[0].id = id;
    one[0].change = std::make_shared<const model::MembershipChange>(std::move(what));
    members_[number]->log->append(std::move(one));
    return run_until([&] { return listener.proposed(id) || listener.failed().contains(id); }) &&
           listener.proposed(id);
  }
  // The number of a member that was cut off until the others had given up what it lacks.
  int leave_one_behind(size_t entries = 400) {
    start_all(3);
    EXPECT_TRUE(run_until([&] { return leader() != 0; }));
    const int by = leader(), away = by % 3 + 1;
    network_.cut_off(id(away), true);
    std::vector<backends::Proposal> many(entries);
    for (size_t i = 0; i < many.size(); ++i) {
      many[i].id = 1 + i;
      many[i].data = std::to_string(i);
    }
    members_[by]->log->append(std::move(many));
    EXPECT_TRUE(run_until([&] { return members_[by]->listener->proposed(entries); }));
    run_until([] { return false; }, std::chrono::milliseconds(200));  // it drops them at a tick
    return away;
  }
  bool equal() {
    std::vector<History> all;
    for (auto& [number, member] : members_) {
      if (member->log != nullptr) all.push_back(member->listener->history());
    }
    return std::ranges::all_of(all, [&](const History& each) { return each == all.front(); });
  }
  MemberId id(int number) { return members_[number]->log->identity().member; }

  ManualClock clock_;
  os::OpenSslDigests digests_;
  QuietLogger logger_;
  base::Registry metrics_;
  LocalNetwork network_;
  std::map<int, std::unique_ptr<Member>> members_;
  std::vector<std::string> ends_;
  uint64_t catchup_entries_ = 100;
  uint64_t segment_bytes_ = Life::small().segment_bytes;
  uint64_t checkpoint_bytes_ = Life::small().checkpoint_bytes;
};

}  // namespace keelson::tests
