// Streams between members: what is written is read, however it is cut, and what is wrong is told.
#include "raft/peer/frames.h"

#include <gtest/gtest.h>

#include <random>

#include "api/base/bytes.h"
#include "tests/support/seed.h"

namespace keelson::peer {
namespace {

using core::Message;
using Type = core::MessageType;

constexpr MemberId kSelf(2), kOther(1);

std::string flatten(Chunks chunks) {
  std::string out;
  for (const base::Payload& chunk : chunks.take()) out += chunk.flatten();
  return out;
}

std::string written(FrameWriter& writer, const Message& message) {
  Chunks chunks;
  writer.add(message, chunks);
  return flatten(std::move(chunks));
}

// An append of entries with these data behind `index`.
Message append(uint64_t log_term, uint64_t term, uint64_t index,
               const std::vector<std::string_view>& data) {
  Message out;
  out.type = Type::kAppend;
  out.from = kOther;
  out.to = kSelf;
  out.log_term = Term(log_term);
  out.term = Term(term);
  out.index = Index(index);
  for (const std::string_view one : data)
    out.entries.push_back({Term(term), Index(++index), core::EntryType::kNormal, one});
  out.commit = Index(index);
  return out;
}

TEST(AppendFrames, SaysOnlyWhatIsNew) {
  const auto writer = make_writer(StreamKind::kAppends);
  EXPECT_EQ(written(*writer, append(4, 5, 7, {"ab"}))[0], 2) << "the first one is a whole message";
  EXPECT_EQ(base::hex_bytes(written(*writer, append(5, 5, 8, {"c"}))),
            "01"
            "0000000000000001"
            "0000000000000007"
            "10051809220163"
            "0000000000000009");
  EXPECT_EQ(base::hex_bytes(written(*writer, append(5, 5, 9, {}))),
            "01"
            "0000000000000000"
            "0000000000000009");
  EXPECT_EQ(written(*writer, append(5, 5, 8, {"c"}))[0], 2) << "it goes back";
  EXPECT_EQ(written(*writer, append(5, 6, 9, {"d"}))[0], 2) << "another term begins";
  EXPECT_EQ(written(*writer, append(6, 6, 10, {"e"}))[0], 1);
}

TEST(Frames, Heartbeats) {
  for (const auto& [kind, bytes] : {std::pair(StreamKind::kAppends, "00"),
                                    std::pair(StreamKind::kMessages, "00000000000000020808")}) {
    Chunks chunks;
    make_writer(kind)->add_heartbeat(chunks);
    const std::string heartbeat = flatten(std::move(chunks));
    EXPECT_EQ(base::hex_bytes(heartbeat), bytes);
    std::vector<Message> read;
    EXPECT_EQ(make_reader(kind, kSelf, kOther)->read(heartbeat + heartbeat, read), "");
    EXPECT_TRUE(read.empty());
  }
}

class Streams : public testing::TestWithParam<StreamKind> {};

TEST_P(Streams, ReadsWhatIsWrittenHoweverItIsCut) {
  std::mt19937_64 random(tests::run_seed());
  const std::string data(200'000, 'd');
  const auto owner = std::make_shared<int>();
  for (int round = 0; round < 50; ++round) {
    const auto writer = make_writer(GetParam());
    const auto reader = make_reader(GetParam(), kSelf, kOther);
    std::vector<Message> sent, read;
    std::string bytes;
    uint64_t term = 1, index = 0;
    for (int i = 0; i < 40; ++i) {
      std::vector<std::string_view> entries(random() % 5);
      for (auto& one : entries)
        one = std::string_view(data).substr(0, random() % (random() % 20 == 0 ? data.size() : 90));
      const uint64_t log_term = term;
      if (random() % 8 == 0) ++term;
      if (random() % 8 == 0) index /= 2;
      sent.push_back(append(log_term, term, index, entries));
      for (core::Entry& one : sent.back().entries) one.owner = owner;
      index += entries.size();
      bytes += written(*writer, sent.back());
    }
    const size_t most = 1 + random() % (1 << random() % 18);
    for (std::string_view rest = bytes; !rest.empty();) {
      const size_t size = std::min(rest.size(), 1 + random() % most);
      ASSERT_EQ(reader->read(rest.substr(0, size), read), "");
      rest.remove_prefix(size);
    }
    ASSERT_EQ(read.size(), sent.size());
    for (size_t i = 0; i < sent.size(); ++i) ASSERT_TRUE(read[i] == sent[i]) << i;
  }
}

INSTANTIATE_TEST_SUITE_P(Frames, Streams,
                         testing::Values(StreamKind::kMessages, StreamKind::kAppends));

std::string number(uint64_t value) {
  std::string out(8, '\0');
  base::store_be64(out.data(), value);
  return out;
}

TEST(Frames, TellsWhatIsWrong) {
  const struct {
    StreamKind kind;
    std::string bytes, error;
  } cases[] = {
      {StreamKind::kMessages, number(UINT64_MAX), "record exceeds the size limit"},
      {StreamKind::kMessages, number(1ull << 40), "record exceeds the size limit"},
      {StreamKind::kMessages, number(2) + "\x08\xff", "malformed Raft message"},
      {StreamKind::kAppends, "\2" + number(UINT64_MAX - 8), "record exceeds the size limit"},
      {StreamKind::kAppends, "\2" + number(1) + "\x08", "malformed Raft message"},
      {StreamKind::kAppends, "\1" + number(1ull << 60), "record exceeds the size limit"},
      {StreamKind::kAppends, "\1" + number(1) + number(UINT64_MAX),
       "record exceeds the size limit"},
      {StreamKind::kAppends, "\1" + number(1) + number(1) + "\x08" + number(0),
       "malformed log entry"},
      {StreamKind::kAppends, "\3", "unknown record type 3"},
      {StreamKind::kAppends, "HTTP", "unknown record type 72"},
  };
  for (const auto& one : cases) {
    std::vector<Message> read;
    EXPECT_EQ(make_reader(one.kind, kSelf, kOther)->read(one.bytes, read), one.error);
    EXPECT_TRUE(read.empty());
  }
}

// A record of entries that each fit may be too long all the same.
TEST(Frames, BoundsTheWholeRecord) {
  const auto reader = make_reader(StreamKind::kAppends, kSelf, kOther);
  std::vector<Message> read;
  const std::string entry = number(1 << 20) + std::string(1 << 20, '\0');
  EXPECT_EQ(reader->read("\1" + number(1000) + entry, read), "");
  EXPECT_EQ(reader->read(number(kMaxRecordBytes - 100), read), "record exceeds the size limit");
}

// Followers rejected an entry above 64 MiB, which blocked every later write.
TEST(Frames, AcceptTheLengthOfTheLargestRequest) {
  const std::string length = number(512 << 20);
  std::vector<Message> read;
  EXPECT_EQ(make_reader(StreamKind::kMessages, kSelf, kOther)->read(length, read), "");
  for (const std::string& start : {std::string("\2"), "\1" + number(1)}) {
    EXPECT_EQ(make_reader(StreamKind::kAppends, kSelf, kOther)->read(start + length, read), "");
  }
}

}  // namespace
}  // namespace keelson::peer
