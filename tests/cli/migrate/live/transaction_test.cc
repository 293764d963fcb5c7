// Requests that make a revision again.
#include "cli/migrate/live/transaction.h"

#include <gtest/gtest.h>

#include "api/proto/rpc.pb.h"
#include "tests/cli/migrate/live/fake_server.h"

namespace keelson::migrate::live {
namespace {

// The operations in order, and the widest sum of sizes along a path down.
void walk(const pb::TxnRequest& txn, size_t above, std::vector<std::string>& ops, size_t& most) {
  const size_t here = above + static_cast<size_t>(txn.success_size());
  most = std::max(most, here);
  for (const pb::RequestOp& op : txn.success()) {
    if (op.has_request_put()) {
      ops.push_back("put " + op.request_put().key());
    } else if (op.has_request_delete_range()) {
      const pb::DeleteRangeRequest& range = op.request_delete_range();
      ops.push_back("remove " + range.key() + " " + range.range_end());
    } else {
      walk(op.request_txn(), here, ops, most);
    }
  }
}

std::string numbered(size_t i) {
  std::string digits = std::to_string(i);
  return "k" + std::string(6 - digits.size(), '0') + digits;
}

TEST(Shape, KeepsTheOrderAtEverySizeThatFits) {
  for (size_t count : {1u, 128u, 129u, 4096u, 4097u, 77658u}) {
    Transaction all;
    all.revision = 5;
    for (size_t i = 0; i < count; ++i) all.changes.push_back(put_of(numbered(i)));
    pb::TxnRequest shaped;
    ASSERT_OK(shape(all, {}, shaped));
    std::vector<std::string> ops;
    size_t most = 0;
    walk(shaped, 0, ops, most);
    EXPECT_LE(most, 128u) << "etcd's limit, " << count;
    ASSERT_EQ(ops.size(), count);
    for (size_t i = 0; i < count; ++i) ASSERT_EQ(ops[i], "put " + numbered(i));
  }
}

TEST(Shape, WhatNoRequestCanDoIsRefused) {
  Transaction all;
  all.revision = 5;
  for (size_t i = 0; i < 77659; ++i) all.changes.push_back(put_of(numbered(i)));
  pb::TxnRequest shaped;
  EXPECT_EQ(shape(all, {}, shaped).message(),
            "revision 5 has 77659 changes, more than the 77658 that a request can hold");
  EXPECT_EQ(shape(transaction_of(6, {put_of("a"), put_of("b"), put_of("a")}), {}, shaped).message(),
            "revision 6 changes a key twice, so it cannot be replayed");
}

TEST(Shape, ARunThatIsAllThereIsBecomesARange) {
  Transaction all;
  all.revision = 5;
  all.changes.push_back(put_of("z"));
  for (size_t i = 0; i < 64; ++i) all.changes.push_back({true, numbered(i), "", 0});
  all.changes.push_back({true, "a", "", 0});  // begins anew: the keys do not ascend
  const auto runs = long_runs(all);
  ASSERT_EQ(runs.size(), 1u);
  EXPECT_EQ(runs[0].first, 1u);
  EXPECT_EQ(runs[0].count, 64u);
  pb::TxnRequest shaped;
  ASSERT_OK(shape(all, runs, shaped));
  std::vector<std::string> ops;
  size_t most = 0;
  walk(shaped, 0, ops, most);
  EXPECT_EQ(ops, (std::vector<std::string>{"put z", "remove k000000 k000063" + std::string(1, '\0'),
                                           "remove a "}));
}

// A process was killed with a request on its way, and the next one found the destination as it was
// before: both then made the revision.
TEST(Shape, ARequestDoesNothingTheSecondTime) {
  pb::TxnRequest shaped;
  const Transaction all = transaction_of(6, {{true, "a", "", 0}, put_of("b"), put_of("c")});
  ASSERT_OK(shape(all, {}, shaped));
  ASSERT_EQ(shaped.compare_size(), 1);
  const pb::Compare& guard = shaped.compare(0);
  EXPECT_EQ(guard.key(), "b") << "a removal leaves nothing to compare with";
  EXPECT_EQ(guard.target(), pb::Compare::MOD);
  EXPECT_EQ(guard.result(), pb::Compare::LESS);
  EXPECT_EQ(guard.mod_revision(), 6);
  pb::TxnRequest removals;
  const Transaction gone = transaction_of(7, {{true, "a", "", 0}});
  ASSERT_OK(shape(gone, {}, removals));
  EXPECT_EQ(removals.compare(0).key(), "a");
}

TEST(Shape, FewRemovalsAreNoRun) {
  Transaction all;
  for (size_t i = 0; i < 63; ++i) all.changes.push_back({true, numbered(i), "", 0});
  EXPECT_TRUE(long_runs(all).empty());
}

}  // namespace
}  // namespace keelson::migrate::live
