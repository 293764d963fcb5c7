// A range that does not fit in memory, where it cannot be sent in parts either.
#include "shim/rpc/large_range.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "shim/os/system.h"
#include "tests/shim/rpc/stub_store.h"
#include "tests/shim/watch/fake_store.h"
#include "tests/support/fake_call.h"
#include "tests/support/manual_clock.h"
#include "tests/support/quiet_logger.h"

namespace keelson::rpc {
namespace {

class SummaryCursor final : public model::RangeCursor {
 public:
  explicit SummaryCursor(model::Error error) : error_(error) {}
  Summary summarize() override { return {.error = error_, .kvs_bytes = 100}; }
  Chunk next(size_t, size_t) override {
    ADD_FAILURE() << "no part can be sent";
    return {};
  }

 private:
  const model::Error error_;
};

class CursorStore final : public StubStore {
 public:
  void range_stream(const model::RangeRequest&, base::Done<CursorReply> done) override {
    std::move(done)(CursorReply{.cursor = std::make_unique<SummaryCursor>(summary_error)});
  }
  void range_from_disk(const model::RangeRequest&, ReplyDone done) override {
    ++whole_ranges;
    std::move(done)(model::Reply());
  }

  model::Error summary_error = model::Error::kNone;
  int whole_ranges = 0;
};

// FakeCall sends no parts, like the JSON gateway.
class LargeRangeTest : public testing::Test {
 protected:
  transport::Status list() {
    answer_in_parts(context_, call_, {}, nullptr);
    EXPECT_EQ(call_->finishes(), 1);
    return call_->wait();
  }

  CursorStore store_;
  watch::FakeCluster cluster_;
  tests::ManualClock clock_;
  tests::QuietLogger logger_;
  base::Registry metrics_;
  os::OpenSslDigests digests_;
  ServiceContext context_{store_, cluster_, {}, clock_, logger_, metrics_, digests_};
  std::shared_ptr<tests::FakeCall> call_ = std::make_shared<tests::FakeCall>();
};

TEST_F(LargeRangeTest, TheWholeResponseIsTriedAgain) {
  EXPECT_EQ(list().code, 0);
  EXPECT_EQ(store_.whole_ranges, 1);
  EXPECT_EQ(call_->messages().size(), 1U);
}

TEST_F(LargeRangeTest, NothingIsReadForAClientThatHasLeft) {
  call_->cancel();
  EXPECT_EQ(list().code, static_cast<int>(model::Code::kCanceled));
  EXPECT_EQ(store_.whole_ranges, 0);
}

TEST_F(LargeRangeTest, ACompactionBeforeTheFirstPartGivesEtcdsError) {
  store_.summary_error = model::Error::kCompacted;
  EXPECT_THAT(list().message, testing::HasSubstr("required revision has been compacted"));
  EXPECT_EQ(store_.whole_ranges, 0);
}

}  // namespace
}  // namespace keelson::rpc
