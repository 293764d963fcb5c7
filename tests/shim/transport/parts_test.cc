// The pure parts of the transport.
#include <gtest/gtest.h>
#include <poll.h>

#include <random>
#include <thread>

#include "api/base/wake_batch.h"
#include "shim/transport/grpc/deframe.h"
#include "shim/transport/grpc/grpc_wire.h"
#include "shim/transport/http/http_exchange.h"
#include "shim/transport/http2/h2_limits.h"
#include "shim/transport/http2/request_head.h"
#include "shim/transport/http2/unread_answers.h"
#include "shim/transport/io/gather.h"
#include "shim/transport/io/inbox.h"
#include "shim/transport/io/timer_wheel.h"
#include "tests/shim/transport/test_server.h"
#include "tests/support/seed.h"

namespace keelson::transport {
namespace {

using base::Duration;
using base::MonotonicTime;
using std::chrono::milliseconds;

TEST(GrpcWire, Timeouts) {
  std::string error;
  EXPECT_EQ(parse_timeout("5S", error), std::chrono::seconds(5));
  EXPECT_EQ(parse_timeout("99999999n", error), Duration(99999999));
  EXPECT_EQ(parse_timeout("1H", error), std::chrono::hours(1));
  EXPECT_EQ(parse_timeout("99999999H", error), Duration(INT64_MAX));
  EXPECT_FALSE(parse_timeout("S", error));
  EXPECT_EQ(error, "transport: timeout string is too short: \"S\"");
  EXPECT_FALSE(parse_timeout("123456789S", error));
  EXPECT_EQ(error, "transport: timeout string is too long: \"123456789S\"");
  EXPECT_FALSE(parse_timeout("5x", error));
  EXPECT_EQ(error, "transport: timeout unit is not recognized: \"5x\"");
  EXPECT_FALSE(parse_timeout("-5S", error));
}

TEST(RequestHead, AcceptsTheSameCharactersAsNghttp2) {
  const auto accepts = [](std::string_view name, std::string_view value) {
    RequestHead head;
    head.add(":method", "POST");
    head.add(":scheme", "http");
    head.add(":path", "/");
    head.add(name, value);
    return head.well_formed();
  };
  for (int c = 0; c < 256; ++c) {
    const uint8_t bytes[] = {'a', static_cast<uint8_t>(c), 'a'};
    const std::string text(bytes, bytes + 3);
    EXPECT_EQ(accepts(text, "v"), nghttp2_check_header_name(bytes, 3) != 0) << c;
    EXPECT_EQ(accepts("n", text), nghttp2_check_header_value(bytes, 3) != 0) << c;
  }
  EXPECT_FALSE(accepts("", "v"));
}

TEST(GrpcWire, Base64) {
  EXPECT_EQ(base64_encode(std::string("\0\1\2", 3)), "AAEC");
  EXPECT_EQ(base64_encode("a"), "YQ");
  EXPECT_EQ(base64_decode("YQ"), "a");
  EXPECT_EQ(base64_decode("YQ=="), "a");
  EXPECT_EQ(base64_decode(""), "");
  EXPECT_FALSE(base64_decode("Y"));
  for (const char* bad : {"Y=Q=", "YQ=", "YQ..", "Y Q", "YQ\n", "YQ-_", "====", "YWJj="})
    EXPECT_FALSE(base64_decode(bad)) << bad;
  EXPECT_EQ(base64_decode("YR"), "a") << "unused bits are ignored";
  std::mt19937 random(1);
  for (int i = 0; i < 100; ++i) {
    std::string bytes(random() % 50, '\0');
    for (char& c : bytes) c = static_cast<char>(random());
    EXPECT_EQ(base64_decode(base64_encode(bytes)), bytes);
  }
}

TEST(GrpcWire, ContentTypes) {
  EXPECT_EQ(classify_content_type("application/grpc"), ContentType::kGrpc);
  EXPECT_EQ(classify_content_type("application/grpc+proto"), ContentType::kGrpc);
  EXPECT_EQ(classify_content_type("application/grpc;x=y"), ContentType::kGrpc);
  EXPECT_EQ(classify_content_type("application/grpc-web"), ContentType::kMalformedGrpc);
  EXPECT_EQ(classify_content_type("application/json"), ContentType::kOther);
}

TEST(Deframer, MessagesInAnyPieces) {
  std::mt19937_64 random(tests::run_seed());
  std::vector<std::string> sent;
  std::string wire;
  for (int i = 0; i < 50; ++i) {
    sent.push_back(std::string(random() % 300, static_cast<char>('a' + i % 26)));
    wire += grpc_message(sent.back());
  }
  Deframer deframer;
  deframer.configure(Encoding::kIdentity, "", 1000);
  std::vector<std::string> got;
  for (size_t at = 0; at < wire.size();) {
    const size_t n = std::min<size_t>(1 + random() % 100, wire.size() - at);
    std::string_view piece(wire.data() + at, n);
    at += n;
    std::string message;
    Status error;
    while (!piece.empty() && deframer.next(piece, message, error) == Deframer::Step::kMessage)
      got.push_back(message);
    EXPECT_EQ(error.code, 0);
  }
  EXPECT_EQ(got, sent);
  EXPECT_EQ(deframer.held(), 0u);
}

TEST(Deframer, UnknownFlags) {
  Deframer deframer;
  deframer.configure(Encoding::kIdentity, "", 1000);
  std::string_view in("\2\0\0\0\0", 5);
  std::string message;
  Status error;
  EXPECT_EQ(deframer.next(in, message, error), Deframer::Step::kError);
  EXPECT_EQ(error.message, "grpc: received unexpected payload format 2");
}

struct Fired {
  Timer timer{[](void* self) { static_cast<Fired*>(self)->fire(); }, this};
  MonotonicTime due, at, *now = nullptr;
  int count = 0;
  void fire() {
    ++count;
    at = *now;
  }
};

// Against the definition: each timer fires once, not before its time and at most two ticks after
// the step that reaches it; until_next() never promises more rest than there is.
TEST(TimerWheel, RandomTimers) {
  std::mt19937_64 random(tests::run_seed());
  MonotonicTime now{milliseconds(random() % 100'000'000)};
  TimerWheel wheel(now);
  std::vector<std::unique_ptr<Fired>> timers;
  const Duration ranges[] = {milliseconds(20), std::chrono::seconds(3), std::chrono::minutes(20),
                             std::chrono::hours(70)};
  for (int i = 0; i < 400; ++i) {
    auto& t = *timers.emplace_back(std::make_unique<Fired>());
    t.now = &now;
    t.due = now +
            Duration(static_cast<int64_t>(random() % static_cast<uint64_t>(ranges[i % 4].count())));
    wheel.set(t.timer, t.due);
  }
  for (int i = 0; i < 40; ++i) wheel.cancel(timers[static_cast<size_t>(i) * 10]->timer);
  while (true) {
    const Duration rest = wheel.until_next(now);
    if (rest.count() < 0) break;
    MonotonicTime nearest{Duration(INT64_MAX)};
    for (const auto& t : timers)
      if (t->timer.armed()) nearest = std::min(nearest, t->due);
    ASSERT_LE((now + rest).since_start.count(), (nearest + milliseconds(9)).since_start.count());
    const MonotonicTime before = now;
    now = now + rest + milliseconds(1);
    wheel.advance(now);
    for (const auto& t : timers)
      if (t->count == 1 && t->at == now) {
        ASSERT_GE(now, t->due);
        ASSERT_GE(t->due + milliseconds(9), before);
      }
  }
  for (size_t i = 0; i < timers.size(); ++i)
    EXPECT_EQ(timers[i]->count, i % 10 == 0 && i < 400 ? 0 : 1) << i;
}

TEST(Inbox, ManyWritersOneReader) {
  struct Item : InboxItem {
    std::vector<int>* log;
    int number = 0;
    void deliver() override { log->push_back(number); }
  };
  const auto inbox = std::make_shared<Inbox>();
  std::vector<int> log;
  os::SystemThreads threads;
  {
    std::vector<std::unique_ptr<base::Thread>> writers;
    for (int w = 0; w < 4; ++w)
      writers.push_back(threads.start("w", [&, w] {
        for (int i = 0; i < 500; ++i) {
          const base::WakeBatch batch;
          auto item = std::make_shared<Item>();
          item->log = &log;
          item->number = w * 1000 + i;
          inbox->push(std::move(item));
        }
      }));
    while (log.size() < 2000) inbox->deliver_all();
  }
  // Each writer's own order is kept.
  int last[4] = {-1, -1, -1, -1};
  for (int number : log) {
    EXPECT_EQ(number % 1000, last[number / 1000] + 1);
    last[number / 1000] = number % 1000;
  }
  inbox->close();
  auto late = std::make_shared<Item>();
  std::weak_ptr<Item> watch = late;
  inbox->push(std::move(late));
  EXPECT_TRUE(watch.expired());
}

// Who found the queue filled left the reader asleep and relied on who had filled it: where that one
// was in a long batch, an answer of another thread waited for the batch's end.
TEST(Inbox, AnotherThreadsBatchHoldsNobodyUp) {
  struct Item : InboxItem {
    void deliver() override {}
  };
  const auto inbox = std::make_shared<Inbox>();
  ASSERT_TRUE(inbox->prepare_sleep());
  pollfd wake{inbox->wake_fd(), POLLIN, 0};
  const base::WakeBatch batch;
  inbox->push(std::make_shared<Item>());
  EXPECT_EQ(::poll(&wake, 1, 0), 0) << "the batch has not ended";
  std::thread([&] { inbox->push(std::make_shared<Item>()); }).join();
  EXPECT_EQ(::poll(&wake, 1, 0), 1);
}

TEST(Gather, CopiesSmallAndRefersToLarge) {
  Gather gather;
  const std::string large(5000, 'l');
  for (bool copy_all : {false, true}) {
    gather.reset(copy_all);
    gather.append("ab", 2);
    gather.append_stable("cd");
    gather.append_stable(large);
    gather.append("ef", 2);
    EXPECT_EQ(gather.total(), 5006u);
    EXPECT_EQ(gather.pieces().size(), copy_all ? 1u : 3u);
    std::string all;
    for (const iovec& piece : gather.pieces())
      all.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
    EXPECT_EQ(all, "abcd" + large + "ef");
  }
}

TEST(PingPolicy, ThreeStrikes) {
  const auto at = [](int ms) { return MonotonicTime{milliseconds(ms)}; };
  PingPolicy policy(milliseconds(100), false);
  EXPECT_TRUE(policy.on_ping(at(0), true));
  EXPECT_TRUE(policy.on_ping(at(10), true));
  EXPECT_TRUE(policy.on_ping(at(20), true));
  policy.on_sent(at(25));
  EXPECT_TRUE(policy.on_ping(at(30), true));
  EXPECT_TRUE(policy.on_ping(at(40), true));
  EXPECT_TRUE(policy.on_ping(at(200), true));
  EXPECT_TRUE(policy.on_ping(at(210), true));
  EXPECT_FALSE(policy.on_ping(at(220), true));
}

// Clients that ping every few seconds lost their watches over https, where etcd has no such rule.
TEST(PingPolicy, OverTlsThereIsNoRule) {
  PingPolicy policy(milliseconds(100), true);
  for (int i = 0; i < 100; ++i)
    EXPECT_TRUE(policy.on_ping(MonotonicTime{milliseconds(i)}, i % 2 == 0));
}

TEST(PingPolicy, AProbeIsTheFirstPingSoonAfterAnAnswer) {
  const auto at = [](int ms) { return MonotonicTime{milliseconds(ms)}; };
  PingPolicy policy(milliseconds(100), false);
  EXPECT_FALSE(policy.is_probe(at(0)));
  policy.on_sent(at(10));
  EXPECT_TRUE(policy.is_probe(at(11)));
  EXPECT_TRUE(policy.is_probe(at(1009)));
  EXPECT_FALSE(policy.is_probe(at(1010))) << "a keep-alive comes after silence";
  EXPECT_TRUE(policy.on_ping(at(20), true));
  EXPECT_FALSE(policy.is_probe(at(21))) << "one for each answer";
}

TEST(WaitingProbe, OfGrpcGoWaitsForBytes) {
  WaitingProbe probe;
  probe.begin(WaitingProbe::kOfGrpcGo);
  EXPECT_FALSE(probe.on_write(WaitingProbe::kWorth - 1));
  EXPECT_FALSE(probe.on_write(0));
  EXPECT_TRUE(probe.on_write(1));
  probe.begin(WaitingProbe::kOfGrpcGo);
  EXPECT_FALSE(probe.on_write(1)) << "counted anew";
  const char other[8] = {};
  EXPECT_EQ(probe.begin(other), milliseconds(100));
  EXPECT_FALSE(probe.on_write(0));
  EXPECT_TRUE(probe.on_write(1)) << "it might be a keep-alive";
}

// A few connections that left a GiB of messages unfinished had every other client's requests
// refused, small ones too, for as long as they stayed. Small requests pass whatever others hold.
TEST(Held, OthersCannotLockOutSmallRequests) {
  EXPECT_TRUE(may_hold(200 << 20, 1 << 30, 1 << 30));
  EXPECT_FALSE(may_hold(1 << 20, (1 << 30) + 1, 1 << 30));
  EXPECT_FALSE(may_hold((64 << 10) + 1, (1 << 30) + 1, 1 << 30));
  EXPECT_TRUE(may_hold(64 << 10, 2ull << 30, 1 << 30));
  EXPECT_TRUE(may_hold(256 << 20, 1 << 30, 1 << 30));
  EXPECT_FALSE(may_hold((256 << 20) + 1, 1 << 30, 1 << 30));
}

TEST(VainWork, IsPaidByTime) {
  const auto at = [](int ms) { return MonotonicTime{std::chrono::hours(1) + milliseconds(ms)}; };
  VainWork work;
  for (int i = 0; i < 10'000; ++i) EXPECT_EQ(work.add(at(0), VainWork::kCall).count(), 0);
  EXPECT_EQ(work.add(at(0), 5'000), milliseconds(6));
  EXPECT_EQ(work.add(at(6), 0).count(), 0);
  EXPECT_GT(work.add(at(6), 2'000).count(), 0);
  EXPECT_EQ(work.add(at(5'000), 1'000'000).count(), 0) << "no more than a second's worth is kept";
  EXPECT_GT(work.add(at(5'000), 1).count(), 0);
}

TEST(UnreadAnswers, ListsWaitBeforeOthers) {
  constexpr size_t kMost = 1'000'000;
  UnreadAnswers unread(kMost, 10 * kMost);
  EXPECT_FALSE(unread.must_wait(true, 0));
  unread.count(3 * kMost, true);
  EXPECT_TRUE(unread.must_wait(true, 0));
  EXPECT_FALSE(unread.must_wait(false, 0)) << "small answers go on beside a list";
  EXPECT_FALSE(unread.must_wait(false, 20 * kMost)) << "whatever others leave unread";
  unread.count(kMost / 4 + 1, false);
  EXPECT_TRUE(unread.must_wait(false, 0));
  unread.count(-static_cast<ssize_t>(kMost / 4 + 1), false);
  unread.count(-static_cast<ssize_t>(3 * kMost), true);
  EXPECT_FALSE(unread.must_wait(true, 0));
}

TEST(UnreadAnswers, WhoHasSomeWaitsWhenAllHaveTooMuch) {
  UnreadAnswers unread(256 << 20, 1 << 30);
  unread.count(64 << 10, false);
  EXPECT_FALSE(unread.must_wait(true, 2ull << 30));
  unread.count(1, false);
  EXPECT_TRUE(unread.must_wait(true, 2ull << 30));
  EXPECT_TRUE(unread.must_wait(false, 2ull << 30));
  EXPECT_FALSE(unread.must_wait(true, 1 << 30));
}

TEST(UnreadAnswers, ListsUnderWayAreBounded) {
  UnreadAnswers unread(256 << 20, 1 << 30);
  for (size_t i = 0; i < UnreadAnswers::kMostLists; ++i) {
    EXPECT_FALSE(unread.must_wait(true, 0));
    unread.begin_list();
  }
  EXPECT_TRUE(unread.must_wait(true, 0));
  EXPECT_FALSE(unread.must_wait(false, 0));
  unread.end_list();
  EXPECT_FALSE(unread.must_wait(true, 0));
}

TEST(Http, Dates) {
  EXPECT_EQ(http_date({std::chrono::seconds(784111777)}), "Sun, 06 Nov 1994 08:49:37 GMT");
}

}  // namespace
}  // namespace keelson::transport
