// The frames and header blocks that H2Writer makes.
#include "shim/transport/http2/h2_writer.h"

#include <gtest/gtest.h>

#include <random>

#include "shim/transport/http2/hpack_decoder.h"
#include "tests/support/seed.h"

namespace keelson::transport {
namespace {

struct NoStream final : H2Stream {
  void on_data(std::string_view, bool) override {}
  void on_remote_end() override {}
  void on_closed() override {}
  Left produce(H2Writer&) override { return Left::kNothing; }
};

struct Written {
  h2::FrameHead head;
  std::string payload;
};

// One write of `writer`, frame by frame.
template <class Act>
std::vector<Written> written(H2Writer& writer, Act&& act) {
  Gather gather;
  writer.begin(gather);
  act();
  writer.end();
  std::string bytes;
  for (const iovec& piece : gather.pieces())
    bytes.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
  std::vector<Written> out;
  for (size_t at = 0; at < bytes.size(); at += h2::kHeadBytes + out.back().head.length) {
    const h2::FrameHead head = h2::read_head(bytes.data() + at);
    out.push_back({head, bytes.substr(at + h2::kHeadBytes, head.length)});
  }
  return out;
}

std::string fields_of(HpackDecoder& decoder, std::string_view block) {
  std::string out;
  const bool ok = decoder.decode(block, [&](std::string_view name, std::string_view value) {
    out.append(name).append("=").append(value).append(" ");
  });
  return ok ? out : "not HPACK";
}

constexpr const char* kGrpcHead = ":status=200 content-type=application/grpc ";

// Any order of heads and trailers, with and without others between them, and the peer's table taken
// away at any time.
TEST(H2Writer, HeaderBlocksInAnyOrder) {
  std::mt19937_64 random(tests::run_seed());
  for (int round = 0; round < 200; ++round) {
    H2Writer writer;
    HpackDecoder decoder;
    const std::string value(random() % 300, 'v');
    for (int i = 0; i < 20; ++i) {
      const uint64_t what = random() % 10;
      if (what == 0) writer.limit_table(random() % 2 == 0 ? 0 : 8192);
      const auto frames = written(writer, [&] {
        if (what < 5) return writer.grpc_head(1);
        if (what < 9) return writer.grpc_ok(1);
        const HeaderField fields[] = {{":status", "404"}, {"x", value}};
        writer.headers(1, fields, false);
      });
      ASSERT_EQ(frames.size(), 1u);
      EXPECT_EQ(fields_of(decoder, frames[0].payload), what < 5   ? kGrpcHead
                                                       : what < 9 ? "grpc-status=0 "
                                                                  : ":status=404 x=" + value + " ");
    }
  }
}

TEST(H2Writer, AfterTheFirstTimeTheUsualFieldsAreSmall) {
  H2Writer writer;
  const auto both = [&] {
    writer.grpc_head(1);
    writer.grpc_ok(1);
  };
  written(writer, both);
  const auto frames = written(writer, both);
  ASSERT_EQ(frames.size(), 2u);
  EXPECT_EQ(frames[0].head.length, 2u);
  EXPECT_EQ(frames[1].head.length, 1u);
  EXPECT_EQ(frames[1].head.flags, h2::kEndHeaders | h2::kEndStream);
}

TEST(H2Writer, LongHeaderBlocksAreContinued) {
  H2Writer writer;
  HpackDecoder decoder;
  const std::string message(40'000, 'm');
  const auto frames = written(writer, [&] {
    const HeaderField fields[] = {{"grpc-message", message}};
    writer.headers(7, fields, true);
  });
  ASSERT_EQ(frames.size(), 3u);
  std::string block;
  for (const Written& frame : frames) {
    EXPECT_EQ(frame.head.id, 7);
    EXPECT_EQ(frame.head.type, block.empty() ? h2::kHeaders : h2::kContinuation);
    EXPECT_EQ((frame.head.flags & h2::kEndHeaders) != 0, &frame == &frames.back());
    EXPECT_EQ((frame.head.flags & h2::kEndStream) != 0, block.empty());
    block += frame.payload;
  }
  EXPECT_EQ(fields_of(decoder, block), "grpc-message=" + message + " ");
}

TEST(H2Writer, DataKeepsToBothWindows) {
  H2Writer writer;
  NoStream first, second;
  first.send_window = 70'000;
  second.send_window = 100;
  written(writer, [&] {
    EXPECT_EQ(writer.data(second, 1000), 100u);
    EXPECT_EQ(writer.data(second, 900), 0u);
    EXPECT_TRUE(writer.has_room());
    size_t sent = 0;
    while (const size_t n = writer.data(first, 70'000 - sent)) {
      EXPECT_LE(n, h2::kPayloadBytes);
      sent += n;
    }
    EXPECT_EQ(sent, 65'535u - 100);
    EXPECT_FALSE(writer.has_room());
    EXPECT_TRUE(writer.widen(10));
    EXPECT_EQ(writer.data(first, 1000), 10u);
    EXPECT_FALSE(writer.widen(INT32_MAX) && writer.widen(1));
  });
}

TEST(H2Writer, ControlFramesGoFirst) {
  H2Writer writer;
  writer.control(h2::kRstStream, 3, h2::kCancelled);
  EXPECT_EQ(writer.waiting(), h2::kHeadBytes + 4);
  const auto frames = written(writer, [&] {
    writer.grpc_ok(1);
    writer.control({0, h2::kPing, h2::kAck, 0}, "12345678");
  });
  ASSERT_EQ(frames.size(), 3u);
  EXPECT_EQ(frames[0].head.type, h2::kRstStream);
  EXPECT_EQ(frames[0].payload, std::string("\0\0\0\x08", 4));
  EXPECT_EQ(frames[1].head.type, h2::kHeaders);
  EXPECT_EQ(frames[2].payload, "12345678");
  EXPECT_EQ(writer.waiting(), 0u);
}

}  // namespace
}  // namespace keelson::transport
