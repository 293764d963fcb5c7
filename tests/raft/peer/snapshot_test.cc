// Snapshots between members: whole, or not at all, and the sender knows which.
#include <gtest/gtest.h>

#include "raft/peer/peer_state.h"
#include "tests/raft/peer/test_member.h"
#include "tests/support/eventually.h"

namespace keelson::peer {
namespace {

using Type = core::MessageType;

class Snapshots : public testing::Test {
 protected:
  void SetUp() override {
    a_.know(b_);
    b_.know(a_);
  }
  // Sends what `write` writes, from a to b.
  void send(std::function<bool(node::BodySink&)> write) {
    core::Message out = message(Type::kSnapshot, a_, b_, 0);
    out.snapshot = {Index(150), Term(1), {{1}, {2}, {}, {}, false}, "{}"};
    a_.network().send_snapshot({std::move(out), std::move(write)});
  }
  // What a was told of it.
  bool arrived(bool whole) {
    return a_.node.wait([&] { return !a_.node.sent.empty(); }) &&
           a_.node.sent == std::vector{std::pair(b_.id(), whole)};
  }

  TestMember a_{1}, b_{2};
};

TEST_F(Snapshots, Arrive) {
  std::string file;
  for (int i = 0; file.size() < (8 << 20); ++i) file += std::to_string(i);
  send([&](node::BodySink& sink) {
    for (size_t at = 0; at < file.size(); at += 100'000) {
      if (!sink.write(std::string_view(file).substr(at, 100'000))) return false;
    }
    return true;
  });
  ASSERT_TRUE(arrived(true));
  ASSERT_EQ(b_.node.snapshots.size(), 1u);
  const TestNode::Snapshot& got = *b_.node.snapshots[0];
  EXPECT_TRUE(got.whole);
  EXPECT_TRUE(got.file == file);
  EXPECT_EQ(got.message.snapshot->index, Index(150));
  EXPECT_EQ(got.message.snapshot->members.voters, std::vector<uint64_t>{1});
  EXPECT_TRUE(a_.network().active_since(b_.id()));
  const auto shows = [](const TestMember& member, const std::string& line) {
    // A transfer is counted after its result is reported.
    return tests::eventually([&] {
      return member.metrics.text().find("\netcd_network_" + line + "\n") != std::string::npos;
    });
  };
  EXPECT_TRUE(shows(a_, "snapshot_send_success{To=\"2\"} 1"));
  EXPECT_TRUE(shows(a_, "active_peers{Local=\"1\",Remote=\"2\"} 1"));
  EXPECT_TRUE(shows(b_, "snapshot_receive_inflights_total{From=\"1\"} 0"));
}

TEST_F(Snapshots, ThatBreakOffAreNotKept) {
  send([](node::BodySink& sink) {
    EXPECT_TRUE(sink.write("half of it"));
    return false;
  });
  EXPECT_TRUE(arrived(false));
  EXPECT_TRUE(b_.node.wait([&] {
    return b_.node.snapshots.empty() ||
           (b_.node.snapshots[0]->gone && !b_.node.snapshots[0]->whole);
  }));
}

// This file has no end, so the transfer ends only if the sender learns of the refusal.
TEST_F(Snapshots, ThatCannotBeWrittenAreRefused) {
  b_.node.most_bytes = 1 << 20;
  send([](node::BodySink& sink) {
    const std::string chunk(64 << 10, 'p');
    while (sink.write(chunk)) continue;
    return false;
  });
  EXPECT_TRUE(arrived(false));
  EXPECT_FALSE(b_.node.snapshots.at(0)->whole);
}

TEST_F(Snapshots, ThatTheNodeRefusesAreNotThere) {
  b_.node.finish_status = absl::DataLossError("corrupt snapshot");
  send([](node::BodySink& sink) { return sink.write("file"); });
  EXPECT_TRUE(arrived(false));
  EXPECT_TRUE(b_.node.snapshots.at(0)->whole);
}

TEST_F(Snapshots, EndWithTheNetwork) {
  send([](node::BodySink& sink) {
    while (sink.write("more")) continue;
    return false;
  });
  ASSERT_TRUE(b_.node.wait([&] { return !b_.node.snapshots.empty(); }));
  a_.network().stop();
  EXPECT_TRUE(arrived(false));
}

TEST_F(Snapshots, ThatAreCancelledFailAndLeaveLaterOnesAlone) {
  send([](node::BodySink& sink) {
    while (sink.write("more")) continue;
    return false;
  });
  ASSERT_TRUE(b_.node.wait([&] { return !b_.node.snapshots.empty(); }));
  a_.network().cancel_snapshots();
  ASSERT_TRUE(arrived(false));
  send([](node::BodySink& sink) { return sink.write("file"); });
  ASSERT_TRUE(a_.node.wait([&] { return a_.node.sent.size() == 2; }));
  EXPECT_EQ(a_.node.sent.back(), std::pair(b_.id(), true));
}

// Measuring a large store took longer than the peer waits on a silent connection.
TEST_F(Snapshots, MayTakeLongToPrepare) {
  send([](node::BodySink& sink) {
    std::this_thread::sleep_for(kConnectionTimeout + std::chrono::seconds(1));
    return sink.write("file");
  });
  ASSERT_TRUE(arrived(true));
  EXPECT_EQ(b_.node.snapshots.at(0)->file, "file");
}

TEST_F(Snapshots, EndWithTheNetworkWhileTheyArePrepared) {
  send([](node::BodySink& sink) {
    while (!sink.aborted()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    return sink.write("too late");
  });
  a_.network().stop();
  EXPECT_TRUE(arrived(false));
  EXPECT_TRUE(b_.node.snapshots.empty());
}

TEST_F(Snapshots, GoToMembersOnly) {
  a_.network().remove_member(b_.id());
  send([](node::BodySink&) { return true; });
  EXPECT_TRUE(arrived(false));
}

}  // namespace
}  // namespace keelson::peer
