// What a member answers to requests of any kind: etcd's statuses and texts, whatever comes.
#include "raft/peer/raft_handlers.h"

#include <gtest/gtest.h>

#include "api/base/bytes.h"
#include "api/base/etcd_version.h"
#include "raft/core/message_codec.h"
#include "raft/peer/frames.h"
#include "tests/raft/peer/closed_port.h"
#include "tests/raft/peer/test_member.h"
#include "tests/shim/transport/test_server.h"
#include "tests/support/eventually.h"

namespace keelson::peer {
namespace {

using Type = core::MessageType;

class Requests : public testing::Test {
 protected:
  Requests() { member_.network().set_member(MemberId(1), {closed_.url()}); }

  // A request as member 1 would make it, but for what a test changes.
  base::HttpAsk ask(const std::string& method, const std::string& path, std::string body = {}) {
    base::HttpAsk out = transport::ask_for(member_.port(), method, path, std::move(body));
    out.request.headers = identity_headers({MemberId(1), kCluster, {closed_.url()}});
    out.request.headers.emplace_back("x-raft-to", "2");
    return out;
  }
  static base::HttpAsk with(base::HttpAsk ask, const std::string& name, const std::string& value) {
    for (auto& header : ask.request.headers) {
      if (header.first == name) header.second = value;
    }
    return ask;
  }
  // "STATUS TEXT"
  std::string answer(base::HttpAsk ask) {
    const base::HttpResult got = transport::ask(member_.client(), std::move(ask));
    EXPECT_EQ(got.error, "");
    return std::to_string(got.response.status) + " " + got.response.body;
  }
  std::string message_to(uint64_t to, uint64_t from = 1, Type type = Type::kHeartbeat) {
    core::Message out;
    out.type = type;
    out.from = MemberId(from);
    out.to = MemberId(to);
    out.term = Term(1);
    if (type == Type::kSnapshot) out.snapshot.emplace();
    std::string bytes;
    core::encode(out, bytes);
    return bytes;
  }
  static std::string framed(const std::string& bytes) {
    std::string out(8, '\0');
    base::store_be64(out.data(), bytes.size());
    return out + bytes;
  }

  const ClosedPort closed_;
  TestMember member_{2};
};

TEST_F(Requests, ForStreams) {
  const std::string path = "/raft/stream/message/1";
  EXPECT_EQ(answer(ask("POST", path)), "405 Method Not Allowed\n");
  EXPECT_EQ(answer(with(ask("GET", path), "x-server-version", "2.3.8")),
            "412 incompatible version\n");
  EXPECT_EQ(answer(with(ask("GET", path), "x-server-version", "")), "412 incompatible version\n");
  EXPECT_EQ(answer(with(ask("GET", path), "x-server-version", "many.many")),
            "412 incompatible version\n");
  EXPECT_EQ(answer(with(ask("GET", path), "x-min-cluster-version", "3.8.0")),
            "412 incompatible version\n");
  EXPECT_EQ(answer(with(ask("GET", path), "x-etcd-cluster-id", "0c1")),
            "412 cluster ID mismatch\n");
  EXPECT_EQ(answer(ask("GET", "/raft/stream/")), "404 invalid path\n");
  EXPECT_EQ(answer(ask("GET", "/raft/stream/msgappv2/1")), "404 invalid path\n");
  EXPECT_EQ(answer(ask("GET", "/raft/stream/message")), "404 invalid from\n");
  EXPECT_EQ(answer(ask("GET", "/raft/stream/message/one")), "404 invalid from\n");
  EXPECT_EQ(answer(ask("GET", "/raft/stream/message/3")), "404 error sender not found\n");
  EXPECT_EQ(answer(with(ask("GET", path), "x-raft-to", "02")), "412 to field mismatch\n");
  member_.network().remove_member(MemberId(1));
  EXPECT_EQ(answer(ask("GET", path)), "410 removed member\n");
}

// Newer members are let in, as long as they take this one.
TEST_F(Requests, FromANewerVersion) {
  const auto end = transport::open(
      member_.client(), with(ask("GET", "/raft/stream/message/1"), "x-server-version", "3.9.1"));
  ASSERT_TRUE(end->wait([&] { return end->count >= 10; })) << "no heartbeat";
  EXPECT_EQ(end->head.status, 200);
  EXPECT_EQ(base::header(end->head.headers, "x-server-version"), base::kEtcdVersion);
  EXPECT_EQ(base::header(end->head.headers, "x-etcd-cluster-id"), "c1");
  end->sender->cancel();
  EXPECT_TRUE(end->wait_end());
}

// The newer stream is the one that counts, and the older one ends as a whole answer.
TEST_F(Requests, ForAStreamThatThereIs) {
  const auto first = transport::open(member_.client(), ask("GET", "/raft/stream/message/1"));
  ASSERT_TRUE(first->wait([&] { return first->has_head; }));
  const auto second = transport::open(member_.client(), ask("GET", "/raft/stream/message/1"));
  EXPECT_TRUE(first->wait_end());
  EXPECT_EQ(first->error, "");
  core::Message out;
  out.type = Type::kHeartbeat;
  out.from = MemberId(2);
  out.to = MemberId(1);
  member_.network().send({out});
  EXPECT_TRUE(second->wait([&] { return second->count > 0; }));
  second->sender->cancel();
}

TEST_F(Requests, WithAMessage) {
  EXPECT_EQ(answer(ask("GET", "/raft")), "405 Method Not Allowed\n");
  EXPECT_EQ(answer(with(ask("POST", "/raft", message_to(2)), "x-etcd-cluster-id", "c2")),
            "412 cluster ID mismatch\n");
  EXPECT_EQ(answer(ask("POST", "/raft", "\x08")), "400 error unmarshalling raft message\n");
  EXPECT_EQ(answer(ask("POST", "/raft", message_to(3))), "500 error processing raft message\n");
  EXPECT_EQ(answer(ask("POST", "/raft")), "500 error processing raft message\n");
  EXPECT_TRUE(member_.node.messages.empty());
  EXPECT_EQ(answer(ask("POST", "/raft", message_to(2))), "204 ");
  EXPECT_TRUE(member_.node.wait_messages(1));
  member_.network().remove_member(MemberId(1));
  EXPECT_EQ(answer(ask("POST", "/raft", message_to(2))), "500 error processing raft message\n");
}

TEST_F(Requests, WithASnapshot) {
  const std::string wrong_type = framed(message_to(2));
  EXPECT_EQ(answer(ask("POST", "/raft/snapshot", wrong_type)), "400 wrong raft message type\n");
  EXPECT_EQ(answer(ask("POST", "/raft/snapshot", "short")),
            "400 failed to decode raft message (unexpected EOF)\n");
  EXPECT_EQ(answer(ask("POST", "/raft/snapshot", std::string(100, '\xff'))),
            "400 failed to decode raft message (error limit exceeded)\n");
  EXPECT_EQ(answer(ask("POST", "/raft/snapshot", framed("\x08"))),
            "400 failed to decode raft message (malformed message)\n");
  const std::string stray = framed(message_to(3, 1, Type::kSnapshot));
  EXPECT_EQ(answer(ask("POST", "/raft/snapshot", stray)).substr(0, 3), "500");
  EXPECT_TRUE(member_.node.snapshots.empty());
  const std::string right = framed(message_to(2, 1, Type::kSnapshot)) + "file";
  EXPECT_EQ(answer(ask("POST", "/raft/snapshot", right)), "204 ");
  EXPECT_EQ(member_.node.snapshots.at(0)->file, "file");
}

TEST_F(Requests, ForPages) {
  EXPECT_EQ(
      answer(ask("GET", "/version")),
      "200 {\"etcdserver\":\"3.7.4\",\"etcdcluster\":\"not_decided\",\"storage\":\"unknown\"}");
  member_.view.version = "3.7.0";
  EXPECT_EQ(answer(ask("GET", "/version")),
            "200 {\"etcdserver\":\"3.7.4\",\"etcdcluster\":\"3.7.0\",\"storage\":\"3.7.0\"}");
  EXPECT_EQ(answer(ask("GET", "/members")), "200 []\n");
  EXPECT_EQ(answer(ask("POST", "/members")), "405 Method Not Allowed\n");
  EXPECT_EQ(answer(ask("GET", "/downgrade/enabled")), "200 false");
  member_.view.state = {"etcdserver: no leader", false};
  EXPECT_EQ(answer(ask("GET", "/downgrade/enabled")),
            "500 failed linearized read: etcdserver: no leader\n");
  EXPECT_EQ(answer(ask("GET", "/elsewhere")), "404 404 page not found\n");
  const std::string probe = answer(ask("GET", "/raft/probing"));
  EXPECT_TRUE(probe.starts_with("200 {\"OK\":true,\"Now\":\"20")) << probe;
  EXPECT_TRUE(probe.ends_with("Z\"}\n")) << probe;
}

// A member that takes the stream and then reads nothing: Raft is told, nothing waits for it, and
// what is kept for it is bounded.
TEST_F(Requests, FromAMemberThatReadsNothing) {
  transport::RawClient raw(member_.port());
  std::string head = "GET /raft/stream/msgapp/1 HTTP/1.1\r\nhost: x\r\nx-raft-to: 2\r\n";
  for (const auto& [name, value] : identity_headers({MemberId(1), kCluster, {}})) {
    head += name;
    head += ": " + value + "\r\n";
  }
  ASSERT_TRUE(raw.write(head + "\r\n"));
  ASSERT_TRUE(raw.read_until("\r\n\r\n").starts_with("HTTP/1.1 200"));
  const auto data = std::make_shared<const std::string>(1 << 20, 'd');
  for (uint64_t i = 1; i <= 200; ++i) {
    core::Message append;
    append.type = Type::kAppend;
    append.from = MemberId(2);
    append.to = MemberId(1);
    append.term = append.log_term = Term(1);
    append.index = Index(i - 1);
    append.entries.push_back({Term(1), Index(i), core::EntryType::kNormal, *data, false, data});
    member_.network().send({std::move(append)});
  }
  EXPECT_TRUE(member_.node.wait([&] { return member_.node.unreachable.size() >= 100; }));
  EXPECT_LT(data.use_count(), 80) << "messages that are kept";
  // After 5 s without a byte taken the stream is given up.
  EXPECT_TRUE(tests::eventually([&] { return data.use_count() == 1; }, std::chrono::seconds(10)));
}

}  // namespace
}  // namespace keelson::peer
