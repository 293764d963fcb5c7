// Damaged JSON files at a backup destination.
#include "backends/transfer/backup/format/documents.h"

#include <gtest/gtest.h>

#include "tests/fuzz/one_object.h"

namespace keelson::backup {
namespace {

absl::Status read_manifest_of_size(const std::string& size) {
  fuzz::OneObject store;
  store.bytes = R"({"size":)" + size + R"(,"sha256":"","keys":[],"encryption":"","format":1})";
  return read_manifest(store, "m").status();
}

// A deeply nested value that was followed by another field overflowed the stack.
TEST(Documents, DeepNestingIsDamage) {
  const std::string nested = std::string(100'000, '[') + std::string(100'000, ']');
  EXPECT_TRUE(absl::IsDataLoss(read_manifest_of_size(nested)));
}

// A float was cast to an integer, which is undefined if it does not fit.
TEST(Documents, AFloatIsDamage) {
  EXPECT_TRUE(read_manifest_of_size("1").ok());
  EXPECT_TRUE(absl::IsDataLoss(read_manifest_of_size("1e300")));
}

TEST(Documents, MergedTimeGapsStillCoverEveryGap) {
  Head head;
  const auto second = [](int64_t count) { return absl::FromUnixSeconds(count); };
  for (int64_t i = 0; i < 1000; i += 10) {
    head.add_time_gap({second(i), second(i + 2)});
    head.add_time_gap({second(i + 1), second(i + 4)});
  }
  ASSERT_EQ(head.time_gaps.size(), 64U);
  EXPECT_EQ(head.time_gaps.front().from, second(0));
  EXPECT_EQ(head.time_gaps.front().to, second(364));
  EXPECT_EQ(head.time_gaps[1].from, second(370));
  EXPECT_EQ(head.time_gaps.back().to, second(994));
}

}  // namespace
}  // namespace keelson::backup
