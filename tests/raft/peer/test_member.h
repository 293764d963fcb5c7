// A member of a cluster without Raft: the network between members on real sockets, and a node that
// writes down what it is told.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/raft/peer/wired_member.h"
#include "tests/support/eventually.h"

namespace keelson::peer {

constexpr ClusterId kCluster(0xc1);

// Its fields are guarded by the mutex that wait() holds while it asks.
class TestNode final : public node::Inbound {
 public:
  // Waits up to 20 s.
  bool wait(const std::function<bool()>& until) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::seconds(20), until);
  }
  // Until `count` messages are there.
  bool wait_messages(size_t count) {
    return wait([&] { return messages.size() >= count; });
  }

  struct Snapshot {
    core::Message message;
    std::string file;
    bool whole = false, gone = false;
  };

  std::vector<core::Message> messages;
  std::vector<std::shared_ptr<Snapshot>> snapshots;
  std::vector<MemberId> unreachable;
  std::vector<std::pair<MemberId, bool>> sent;  // on_snapshot_sent()
  int removals = 0;
  size_t most_bytes = SIZE_MAX;  // of a snapshot that it takes
  absl::Status finish_status;    // for a complete snapshot

 private:
  class Intake;
  template <class F>
  void change(F f) {
    const std::lock_guard lock(mutex_);
    f();
    changed_.notify_all();
  }
  void on_message(core::Message message) override {
    change([&] { messages.push_back(std::move(message)); });
  }
  std::unique_ptr<node::IncomingSnapshot> on_snapshot(core::Message message) override;
  void on_unreachable(MemberId member) override {
    change([&] { unreachable.push_back(member); });
  }
  void on_snapshot_sent(MemberId member, Index, bool whole) override {
    change([&] { sent.emplace_back(member, whole); });
  }
  void on_removed() override {
    change([&] { ++removals; });
  }

  std::mutex mutex_;
  std::condition_variable changed_;
};

class TestNode::Intake final : public node::IncomingSnapshot {
 public:
  Intake(TestNode& node, std::shared_ptr<Snapshot> snapshot)
      : node_(node), snapshot_(std::move(snapshot)) {}
  ~Intake() override {
    node_.change([&] { snapshot_->gone = true; });
  }
  bool write(std::string_view chunk) override {
    node_.change([&] { snapshot_->file += chunk; });
    return snapshot_->file.size() <= node_.most_bytes;
  }
  void finish(base::Done<absl::Status> done) override {
    node_.change([&] { snapshot_->whole = true; });
    std::move(done)(node_.finish_status);
  }

 private:
  TestNode& node_;
  const std::shared_ptr<Snapshot> snapshot_;
};

inline std::unique_ptr<node::IncomingSnapshot> TestNode::on_snapshot(core::Message message) {
  auto snapshot = std::make_shared<Snapshot>();
  snapshot->message = std::move(message);
  change([&] { snapshots.push_back(snapshot); });
  return std::make_unique<Intake>(*this, std::move(snapshot));
}

class TestMember : public WiredMember {
 public:
  explicit TestMember(uint64_t id, ClusterId cluster = kCluster, uint16_t port = 0)
      : WiredMember({MemberId(id), cluster, {}}, port) {
    start(node);
  }
  ~TestMember() { stop(); }

  void know(const TestMember& other) { network().set_member(other.id(), {other.url()}); }
  // Waits until `other` is heard, or is not.
  bool hears(const TestMember& other, bool heard = true) {
    return tests::eventually(
        [&] { return network().active_since(other.id()).has_value() == heard; });
  }
  // Waits until both streams from its only peer are open. hears() is true with any one stream.
  bool reads_both_streams() const {
    return tests::eventually([&] {
      return std::ranges::count(logger.messages(),
                                "established TCP streaming connection with remote peer") >= 2;
    });
  }

  TestNode node;
};

// A message from one to another, with a number to know it by.
inline core::Message message(core::MessageType type, const TestMember& from, const TestMember& to,
                             uint64_t number) {
  core::Message out;
  out.type = type;
  out.from = from.id();
  out.to = to.id();
  out.term = Term(1);
  out.commit = Index(number);
  return out;
}

}  // namespace keelson::peer
