// Messages between members, against what go.etcd.io/raft 3.7.0 writes for the same ones.
#include "raft/core/message_codec.h"

#include <gtest/gtest.h>

#include "api/base/bytes.h"
#include "api/base/hex.h"

namespace keelson::core {
namespace {

using Type = MessageType;

Entry entry(uint64_t term, uint64_t index, std::string_view data,
            EntryType type = EntryType::kNormal) {
  return {Term(term), Index(index), type, data};
}

Message message(Type type, uint64_t from, uint64_t to, uint64_t term) {
  Message out;
  out.type = type;
  out.from = MemberId(from);
  out.to = MemberId(to);
  out.term = Term(term);
  return out;
}

struct Case {
  const char* name;
  Message message;
  const char* bytes;
};

// Raft's position in a log.
Message at(Message out, uint64_t log_term, uint64_t index) {
  out.log_term = Term(log_term);
  out.index = Index(index);
  return out;
}

Message with_context(Message out, std::string context) {
  out.context = std::move(context);
  return out;
}

Message with_entries(Message out, std::vector<Entry> entries, uint64_t commit = 0) {
  out.entries = std::move(entries);
  out.commit = Index(commit);
  return out;
}

Message refused(Message out) {
  out.reject = true;
  return out;
}

std::vector<Case> appends() {
  const Message append = message(Type::kAppend, 1, 2, 5);
  const Message reply = message(Type::kAppendResponse, 2, 1, 5);
  return {
      {"Append", with_entries(at(append, 4, 7), {entry(5, 8, "ab"), entry(5, 9, "")}),
       "0803100218012005280430073a0810051808220261623a04100518094000"},
      {"AppendOfAChange",
       with_entries(at(append, 5, 9), {entry(5, 10, "x", EntryType::kConfChange)}, 300),
       "0803100218012005280530093a0908011005180a22017840ac02"},
      {"AppendReply", at(reply, 0, 9), "08041001180220053009"},
      {"AppendRefused", refused(at(reply, 0, 9)), "08041001180220052800300950015800"},
      {"AppendOfAnOlderTerm", reply, "0804100118022005"},
  };
}

std::vector<Case> votes() {
  const Message vote = at(message(Type::kVote, 2, 1, 6), 5, 9);
  const Message reply = message(Type::kVoteResponse, 1, 2, 6);
  return {
      {"PreVote", at(message(Type::kPreVote, 2, 1, 6), 5, 9), "081110011802200628053009"},
      {"VoteOfATransfer", with_context(vote, kTransferContext),
       "080510011802200628053009621043616d706169676e5472616e73666572"},
      {"VoteReply", reply, "0806100218012006"},
      {"VoteRefused", refused(reply), "08061002180120065001"},
      {"TimeoutNow", message(Type::kTimeoutNow, 1, 2, 5), "080e100218012005"},
  };
}

std::vector<Case> others() {
  const std::string count("\1\0\0\0\0\0\0\0", 8);
  static constexpr std::string_view kRead("\0\0\0\0\0\0\0\7", 8);
  Message beat = with_context(message(Type::kHeartbeat, 1, 2, 5), count);
  beat.commit = Index(9);
  Message snapshot = message(Type::kSnapshot, 1, 2, 5);
  snapshot.snapshot = {Index(150), Term(5), {{1, 300}, {2}, {}, {}, false}, "{}"};
  return {
      {"Heartbeat", message(Type::kHeartbeat, 1, 2, 5), "08081002180120054000"},
      {"HeartbeatOfARead", beat, "0808100218012005400962080100000000000000"},
      {"HeartbeatReply", with_context(message(Type::kHeartbeatResponse, 2, 1, 5), count),
       "080910011802200562080100000000000000"},
      {"Proposal", with_entries(message(Type::kPropose, 2, 1, 0), {entry(0, 0, "put")}),
       "0802100118023a052203707574"},
      {"ProposalOfAChange",
       with_entries(message(Type::kPropose, 2, 1, 0), {entry(0, 0, "cc", EntryType::kConfChange)}),
       "0802100118023a06080122026363"},
      {"Read", with_entries(message(Type::kReadIndex, 2, 1, 0), {entry(0, 0, kRead)}),
       "080f100118023a0a22080000000000000007"},
      {"ReadReply",
       with_entries(at(message(Type::kReadIndexResponse, 1, 2, 5), 0, 9), {entry(0, 0, kRead)}),
       "081010021801200530093a0a22080000000000000007"},
      {"Snapshot", snapshot, "08071002180120054a160a027b7d12100a09080108ac02100228001096011805"},
  };
}

class Codec : public testing::TestWithParam<Case> {};

TEST_P(Codec, WritesWhatEtcdWrites) {
  std::string bytes;
  encode(GetParam().message, bytes);
  EXPECT_EQ(base::hex_bytes(bytes), GetParam().bytes);
}

TEST_P(Codec, ReadsIt) {
  const auto bytes = std::make_shared<const std::string>(base::bytes_from_hex(GetParam().bytes));
  Message read;
  ASSERT_TRUE(decode(*bytes, bytes, read));
  EXPECT_TRUE(read == GetParam().message);
  for (const Entry& one : read.entries) {
    EXPECT_EQ(one.owner, bytes);
    EXPECT_TRUE(one.data.empty() || one.data.data() == bytes->data() + bytes->find(one.data));
  }
}

std::string name_of(const testing::TestParamInfo<Case>& info) {
  return info.param.name;
}
INSTANTIATE_TEST_SUITE_P(Appends, Codec, testing::ValuesIn(appends()), name_of);
INSTANTIATE_TEST_SUITE_P(Votes, Codec, testing::ValuesIn(votes()), name_of);
INSTANTIATE_TEST_SUITE_P(Others, Codec, testing::ValuesIn(others()), name_of);

// 3.6 writes every scalar, zeros too, and a snapshot that is empty.
TEST(MessageCodec, ReadsEtcd36) {
  Message read;
  ASSERT_TRUE(
      decode(base::bytes_from_hex("08081002180120052800300040004a080a00120410001800500058006800"),
             nullptr, read));
  EXPECT_TRUE(read == message(Type::kHeartbeat, 1, 2, 5));
}

TEST(MessageCodec, RefusesMalformedBytes) {
  for (const char* bytes : {
           "08",          // no value
           "3a0510",      // an entry longer than what there is
           "3a020803",    // an entry of an unknown type
           "3a021801ff",  // and something behind it
           "4a03120510",  // a snapshot's metadata longer than the snapshot
           "0a0108",      // a type that is bytes
           "6008",        // a context that is a number
           "4a0412020a05",
       }) {
    Message read;
    EXPECT_FALSE(decode(base::bytes_from_hex(bytes), nullptr, read)) << bytes;
  }
}

TEST(MessageCodec, TypesThatDoNotTravel) {
  for (const int type : {0, 1, 10, 11, 12, 13, 19, 20, 21, 22, 23, 99}) {
    Message read;
    ASSERT_TRUE(decode(std::string{8, static_cast<char>(type)}, nullptr, read));
    EXPECT_EQ(read.type, Type::kNone) << type;
  }
}

// Two bytes each on the wire, and sixty and more in memory.
TEST(MessageCodec, RefusesCountlessEntries) {
  std::string bytes;
  for (size_t i = 0; i <= kMaxEntries; ++i) bytes.append("\x3a\0", 2);
  Message read;
  EXPECT_FALSE(decode(bytes, nullptr, read));
  EXPECT_TRUE(decode(std::string_view(bytes).substr(2), nullptr, read));
}

}  // namespace
}  // namespace keelson::core
