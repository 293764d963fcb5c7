// Which commands are held up when new values of a key are not taken.
#include "backends/state/store/write/write_gate.h"

#include <gtest/gtest.h>

#include "backends/memory/memory_log.h"
#include "tests/backends/state/store/harness.h"
#include "tests/support/status.h"

namespace keelson::store {
namespace {

absl::Status shut_for_b(std::string_view key) {
  return key == "b" ? absl::UnavailableError("b is not taken") : absl::OkStatus();
}

model::PutRequest gated_put(std::string_view key) {
  model::PutRequest put;
  put.key = key;
  return put;
}

model::TxnRequest gated_txn(std::vector<std::string_view> success,
                            std::vector<std::string_view> failure) {
  model::TxnRequest txn;
  for (std::string_view key : success) txn.success.emplace_back(gated_put(key));
  for (std::string_view key : failure) txn.failure.emplace_back(gated_put(key));
  return txn;
}

TEST(WriteGate, LooksAtEveryPut) {
  const auto told = [](model::Command command) {
    return error_message(refusal_of(command, shut_for_b));
  };
  const std::string why = "b is not taken";
  EXPECT_EQ(told(put_command("b", "value")), why);
  EXPECT_EQ(told(put_command("a", "value")), "");
  EXPECT_EQ(told(command_of(gated_txn({"a", "b"}, {}))), why);
  EXPECT_EQ(told(command_of(gated_txn({"a"}, {"c", "b"}))), why);
  EXPECT_EQ(told(command_of(gated_txn({"a"}, {"c"}))), "");
  model::TxnRequest outer = gated_txn({"a"}, {});
  outer.failure.emplace_back(std::make_unique<model::TxnRequest>(gated_txn({"b"}, {})));
  EXPECT_EQ(told(command_of(std::move(outer))), why);
}

TEST(WriteGate, LetsDeletionsAndReadsPass) {
  const auto told = [](model::Command command) {
    return error_message(refusal_of(command, shut_for_b));
  };
  EXPECT_EQ(told(command_of(model::DeleteRangeRequest{"b", "", false})), "");
  model::TxnRequest txn = gated_txn({"a"}, {});
  txn.compare.emplace_back().key = "b";
  txn.success.emplace_back(model::DeleteRangeRequest{"b", "", false});
  txn.failure.emplace_back(model::RangeRequest()).emplace<model::RangeRequest>().key = "b";
  EXPECT_EQ(told(command_of(std::move(txn))), "");
}

TEST(WriteGate, TheWriterIsToldWhy) {
  os::SystemThreads threads;
  memory::MemoryLog log({}, threads);
  StoreOptions options = plain_options();
  options.gate = shut_for_b;
  Harness harness(log, options);
  harness.start();
  const model::Reply refused = harness.put("b", "value");
  EXPECT_EQ(refused.error, model::Error::kPluginFails);
  EXPECT_EQ(refused.error_text, "b is not taken");
  EXPECT_EQ(harness.put("a", "value").error, model::Error::kNone);
}

}  // namespace
}  // namespace keelson::store
