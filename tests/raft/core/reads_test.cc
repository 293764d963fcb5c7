// Reads share rounds, and each waits for a quorum's answer to a heartbeat that left after it came.

#include "raft/core/reads.h"

#include <gtest/gtest.h>

namespace keelson::core {
namespace {

constexpr MemberId kReader{1};

std::vector<uint64_t> taken(PendingReads& reads, const Members& members) {
  std::vector<uint64_t> out;
  for (const ConfirmedRead& read : reads.take_confirmed(members, kReader))
    out.push_back(read.index.value());
  return out;
}

using Indices = std::vector<uint64_t>;

TEST(PendingReads, AreConfirmedByAQuorumInOrder) {
  const Members members({{1, 2, 3, 4, 5}, {6}, {}, {}});
  PendingReads reads;
  EXPECT_EQ(reads.context(), "");
  reads.add({}, Index(10));
  const std::string first = reads.context();
  EXPECT_EQ(first, std::string("\1\0\0\0\0\0\0\0", 8)) << "as etcd 3.7 counts them";
  reads.mark_sent();
  EXPECT_FALSE(reads.has_unsent());
  reads.add({}, Index(11));
  reads.add({}, Index(12));
  EXPECT_TRUE(reads.has_unsent());
  const std::string third = reads.context();

  reads.record_ack(MemberId(2), first);
  reads.record_ack(MemberId(6), third);
  EXPECT_EQ(taken(reads, members), Indices()) << "two of five, and a learner";
  reads.record_ack(MemberId(3), third);
  EXPECT_EQ(taken(reads, members), Indices{10});
  reads.record_ack(MemberId(2), first);
  reads.record_ack(MemberId(4), third);
  EXPECT_EQ(taken(reads, members), (Indices{11, 12}));
  EXPECT_TRUE(reads.empty());
  EXPECT_EQ(reads.context(), "");
}

TEST(PendingReads, AreNotConfirmedAhead) {
  const Members members({{1, 2}, {}, {}, {}});
  PendingReads reads;
  reads.add({}, Index(10));
  reads.record_ack(MemberId(2), std::string(8, '\xff'));
  reads.record_ack(MemberId(2), "short");
  EXPECT_EQ(taken(reads, members), Indices{10});
  reads.add({}, Index(11));
  EXPECT_EQ(taken(reads, members), Indices()) << "nobody was asked yet";
}

}  // namespace
}  // namespace keelson::core
