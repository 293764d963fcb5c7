// Instances that use different nodes of one Galera cluster. A transaction of several round trips
// may then never get the log's head, because the other node's appends abort it.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "backends/sql/tables/server_record.h"
#include "tests/backends/sql/server_harness.h"
#include "tests/support/status.h"

namespace keelson::tests {
namespace {

class TwoNodes : public testing::Test {
 protected:
  std::unique_ptr<Server> start_on_node(int node) {
    auto server = std::make_unique<Server>(machine_, shared_, "i" + std::to_string(node));
    server->faults.in_group = true;
    server->faults.server = node;
    EXPECT_OK(server->start());
    return server;
  }
  sql::ServerRecord record() {
    return sql::read_server_record(*shared_.file->connect({}).value()).value();
  }

  Machine machine_;
  SharedFile shared_{machine_};
  const std::unique_ptr<Server> first_ = start_on_node(0);
  const std::unique_ptr<Server> second_ = start_on_node(1);  // the record names its node
};

TEST_F(TwoNodes, AnInstanceThatNeverGetsTheHeadServesThroughLostConnections) {
  const sql::ServerRecord before = record();
  first_->faults.loses_head = true;
  first_->faults.before = 30;
  first_->faults.behind = 30;
  const int64_t revision = second_->running->store().published_revision();
  constexpr int kWrites = 10;
  for (int write = 0; write < kWrites; ++write) {
    const std::string key = "key" + std::to_string(write);
    ASSERT_EQ(first_->put(key), model::Error::kNone) << write;
    EXPECT_EQ(second_->get(key), key);
  }
  EXPECT_EQ(second_->running->store().published_revision(), revision + kWrites);
  EXPECT_EQ(record(), before);
}

TEST_F(TwoNodes, AnInstanceThatMovesToAnotherNodeTakesItOver) {
  const sql::ServerRecord before = record();
  first_->faults.server = 2;
  EXPECT_TRUE(eventually([&] { return first_->put("key") == model::Error::kNone; }));
  EXPECT_GT(record().epoch, before.epoch);
  EXPECT_NE(record().server, before.server);
}

}  // namespace
}  // namespace keelson::tests
