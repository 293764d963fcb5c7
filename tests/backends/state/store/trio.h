// Three members on simulated disks and one clock, without threads. They start with two keys.
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "tests/backends/state/store/native_member.h"

namespace keelson::store {

class Trio {
 public:
  struct Shape {
    bool alone = false;  // the first member is the whole cluster
    bool keeps_whole_wal = false;
    int64_t min_unsaved_bytes = StoreOptions().min_unsaved_bytes;
  };

  explicit Trio(uint64_t seed = 1) : Trio(seed, Shape()) {}
  Trio(uint64_t seed, Shape its_shape)
      : shape(its_shape), disks{tests::SimDisk(seed), tests::SimDisk(2), tests::SimDisk(3)} {
    for (int i = 0; i < (shape.alone ? 1 : 3); ++i) EXPECT_OK(start(i));
    EXPECT_TRUE(run_until([&] { return leader() >= 0; }));
    EXPECT_TRUE(put("bad", "the first value" + std::string(100'000, 'v')));
    EXPECT_TRUE(put("good", "the second value"));
    run_for(std::chrono::seconds(3));
  }

  absl::Status start(int i) {
    members[i].reset();
    const auto pass_time = [this](base::Duration time) {
      run_for(time);
      return true;
    };
    auto member = std::make_unique<NativeMember>(
        disks[i], 256 << 10,
        NativeMember::Setup{i + 1, shape.alone ? nullptr : &network, &clock, pass_time, nullptr,
                            shape.keeps_whole_wal, shape.min_unsaved_bytes});
    absl::Status status = member->start();
    if (status.ok()) members[i] = std::move(member);
    return status;
  }
  void run_for(base::Duration time) {
    run_until([] { return false; }, time);
  }
  bool run_until(const std::function<bool()>& condition,
                 base::Duration limit = std::chrono::seconds(20)) {
    for (const base::MonotonicTime end = clock.now() + limit; clock.now() < end;) {
      do {
        for (const auto& member : members) {
          if (member == nullptr) continue;
          member->threads().settle();
        }
      } while (network.deliver());
      if (condition()) return true;
      clock.advance(std::chrono::milliseconds(50));
    }
    return false;
  }
  int leader() {
    for (int i = 0; i < 3; ++i) {
      if (members[i] != nullptr && members[i]->log().raft().role() == core::Role::kLeader) return i;
    }
    return -1;
  }
  bool put(const std::string& key, const std::string& value) {
    if (!run_until([&] { return leader() >= 0; })) return false;
    Awaited<model::Reply> reply;
    members[leader()]->store().propose(put_command(key, value), reply.done());
    return run_until([&] { return reply.ready(); }) && reply.get().error == model::Error::kNone;
  }
  // A client finds the damage.
  void damage_running(int i) {
    damage(disks[i], "first");
    EXPECT_EQ(members[i]->range("bad").error, model::Error::kValueUnreadable);
  }
  bool repaired(int i) {
    return members[i]->metric("keelson_database_repairs_total") > 0 &&
           members[i]->store().status().fresh;
  }
  void expect_healthy() {
    EXPECT_TRUE(put("after", "the repair"));
    run_for(std::chrono::seconds(2));
    const model::Reply all = members[leader()]->range("a", "z");
    for (const auto& member : std::span(members).first(shape.alone ? 1 : 3)) {
      EXPECT_EQ(member->fatal(), "");
      EXPECT_EQ(member->range("a", "z").error, model::Error::kNone);
      EXPECT_TRUE(member->range("a", "z").body == all.body);
      EXPECT_TRUE(member->store().status().alarms.empty());
      EXPECT_TRUE(member->store().status().errors.empty());
    }
  }
  void leave_room(int i, uint64_t bytes) {
    const uint64_t free = disks[i].free_bytes("/").value();
    disks[i].set_capacity(UINT64_MAX - free + bytes);
  }

  const Shape shape;
  tests::ManualClock clock;
  tests::LocalNetwork network;
  std::array<tests::SimDisk, 3> disks;
  std::array<std::unique_ptr<NativeMember>, 3> members;
};

}  // namespace keelson::store
