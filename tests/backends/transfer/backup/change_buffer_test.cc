// The buffer of changes that are not archived yet: its limit and its times.
#include "backends/transfer/backup/server/change_buffer.h"

#include <gtest/gtest.h>

#include "tests/backends/transfer/backup/records.h"
#include "tests/support/manual_clock.h"

namespace keelson::backup {
namespace {

class ChangeBufferTest : public testing::Test {
 protected:
  // Applies the next revision, with two changes, a second after the last.
  void apply() {
    clock_.advance(std::chrono::seconds(1));
    const Revision revision = buffer_.last_revision() + 1;
    const model::Event events[] = {{model::EventType::kPut, put_record(revision, "a", kValue), {}},
                                   {model::EventType::kPut, put_record(revision, "b", kValue), {}}};
    const model::RevisionEvents batch[] = {{revision, events}};
    buffer_.on_events(batch, revision);
  }
  // The number of records, or -1.
  int read(Revision from, Revision to, size_t max_bytes = SIZE_MAX) const {
    std::vector<model::RecordRef> records;
    return buffer_.read(from, to, max_bytes, records) ? static_cast<int>(records.size()) : -1;
  }

  const std::string kValue = std::string(1000, 'v');
  tests::ManualClock clock_;
  int filled_ = 0;
  ChangeBuffer buffer_{clock_, {1 << 20, 10'000}, [this] { ++filled_; }};
};

TEST_F(ChangeBufferTest, ReadsWholeRevisions) {
  buffer_.on_reset(10, -1, false);
  for (int i = 0; i < 300; ++i) apply();
  EXPECT_EQ(read(11, 310), 600);
  EXPECT_EQ(read(20, 20), 2);
  EXPECT_EQ(read(20, 310, 0), 2);
  EXPECT_EQ(read(20, 310, 3000), 4);
  EXPECT_EQ(read(10, 310), -1);
  EXPECT_EQ(read(311, 311), -1);
  EXPECT_EQ(filled_, 1);
  buffer_.trim(310);
  EXPECT_EQ(read(309, 310), -1);
  EXPECT_EQ(read(310, 310), 2);
  EXPECT_LT(buffer_.bytes(), 3000u);
}

TEST_F(ChangeBufferTest, DropsTheOldestRecordsButKeepsTheirTimes) {
  buffer_.on_reset(1, -1, false);
  buffer_.confirm(wall_time(clock_));
  apply();
  const absl::Time first = wall_time(clock_);
  for (int i = 0; i < 1000; ++i) apply();
  EXPECT_LE(buffer_.bytes(), size_t{1} << 20);
  EXPECT_EQ(read(buffer_.first_revision() - 1, 1002), -1);
  EXPECT_EQ(read(buffer_.first_revision(), buffer_.first_revision()), 2);
  const std::vector<Stamp> stamps = buffer_.stamps(2, 3);
  ASSERT_EQ(stamps.size(), 2u);
  EXPECT_EQ(stamps[0].time, first);
  EXPECT_EQ(stamps[1].time, first + absl::Seconds(1));
  EXPECT_TRUE(stamps[0].exact);
}

TEST_F(ChangeBufferTest, MarksTheTimesOfAMemberThatIsBehind) {
  buffer_.on_reset(5, -1, false);
  apply();  // 6
  buffer_.confirm(wall_time(clock_));
  apply();
  clock_.advance(std::chrono::seconds(8));  // a pause
  apply();
  buffer_.confirm(wall_time(clock_));
  apply();
  buffer_.on_reset(20, -1, false);  // a snapshot
  std::string exact;
  for (const Stamp& stamp : buffer_.stamps(3, 20))
    exact += std::to_string(stamp.revision) + (stamp.exact ? "! " : "? ");
  EXPECT_EQ(exact, "3? 6? 7! 8? 9! 10? ");
  EXPECT_FALSE(buffer_.take_went_back());
}

TEST_F(ChangeBufferTest, ForgetsAHistoryThatWasReplaced) {
  buffer_.on_reset(1, -1, false);
  apply();
  buffer_.on_reset(2, -1, true);
  EXPECT_EQ(read(2, 2), -1);
  EXPECT_TRUE(buffer_.take_went_back());
  EXPECT_FALSE(buffer_.take_went_back());
}

}  // namespace
}  // namespace keelson::backup
