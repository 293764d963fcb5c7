// File names, the chain of segments, and the ranges that can be restored.
#include "backends/transfer/backup/format/catalog.h"

#include <gmock/gmock.h>

namespace keelson::backup {
namespace {

absl::Time second(int64_t count) {
  return absl::FromUnixSeconds(count);
}

SegmentName link_of(Revision first, Revision last, uint32_t id, uint32_t parent) {
  return {first, last, second(last), id, parent, 0};
}

std::vector<uint32_t> chain_ids(const std::vector<SegmentName>& segments,
                                const std::optional<SegmentName>& head) {
  std::vector<uint32_t> out;
  for (const SegmentName& name : select_chain(segments, head)) out.push_back(name.id);
  return out;
}

std::string ranges_text(const Timeline& timeline) {
  std::string out;
  for (const RestoreRange& range : restore_ranges(timeline))
    out += std::to_string(range.first) + "-" + std::to_string(range.last) + " ";
  return out;
}

FullEntry complete_full(Revision revision) {
  return {{revision, second(revision)}, true, true, 1};
}

TEST(Layout, SpellsNamesAsReleased) {
  const absl::Time time = absl::FromUnixMicros(1769868301250000);
  const std::string timeline = timeline_name(time, ClusterId(0xcdf818194e3a8c32), 0x1a2b);
  EXPECT_EQ(timeline, "20260131T140501Z-cdf818194e3a8c32-00001a2b");
  EXPECT_EQ(cluster_of_timeline(timeline), ClusterId(0xcdf818194e3a8c32));
  const FullName full{4711, time};
  EXPECT_EQ(full.snapshot_path("t"), "t/full/20260131T140501.250000Z-4711.db");
  EXPECT_EQ(parse_full_name("20260131T140501.250000Z-4711.json"), full);
  const SegmentName segment{5, 9, time, 10, 11, 12};
  EXPECT_EQ(segment.file(),
            "000000000005-000000000009-20260131T140501.250000Z-0000000a-0000000b-0000000c.log");
  EXPECT_EQ(parse_segment_name(segment.file()), segment);
}

TEST(Layout, ANewTimelineSortsAfterOneOfTheSameSecond) {
  const absl::Time now = absl::FromUnixMicros(1769868301250000);
  const std::vector<std::string> existing = {"20260131T140501Z-cdf818194e3a8c32-ffffffff",
                                             "20260131T140502Z-0000000000000001-00000000",
                                             "21990131T140501Z-cdf818194e3a8c32-00000000"};
  EXPECT_EQ(unused_timeline_time(now, existing), now + absl::Seconds(2));
  EXPECT_EQ(unused_timeline_time(now, std::span(existing).subspan(1)), now);
}

TEST(Layout, IgnoresSimilarNames) {
  EXPECT_FALSE(cluster_of_timeline("20260131T140501Z-cdf818194e3a8c32-00001a2b.old"));
  EXPECT_FALSE(cluster_of_timeline("lost+found"));
  EXPECT_FALSE(parse_full_name("20260131T140501.250000Z-4711.db.bak"));
  EXPECT_FALSE(parse_full_name("20260131T140501Z-4711.db"));
  EXPECT_FALSE(parse_segment_name(link_of(5, 9, 1, 0).file() + "~"));
  EXPECT_FALSE(parse_segment_name(link_of(9, 5, 1, 0).file()));
}

TEST(Chain, FollowsTheHeadWhereTwoWritersOverlap) {
  const std::vector<SegmentName> all = {link_of(2, 5, 1, 0), link_of(6, 20, 2, 1),
                                        link_of(6, 8, 3, 1), link_of(6, 8, 4, 1),
                                        link_of(9, 12, 5, 3)};
  EXPECT_THAT(chain_ids(all, all[4]), testing::ElementsAre(1, 3, 5));
  EXPECT_THAT(chain_ids(all, all[1]), testing::ElementsAre(1, 2));
  EXPECT_THAT(chain_ids(all, std::nullopt), testing::ElementsAre(1, 2));
}

TEST(Chain, IncludesWhatWasWrittenAfterTheHead) {
  const std::vector<SegmentName> all = {link_of(2, 5, 1, 0), link_of(6, 5, 2, 1),
                                        link_of(6, 8, 3, 2)};
  EXPECT_THAT(chain_ids(all, all[0]), testing::ElementsAre(1, 2, 3));
}

TEST(Chain, FollowsTheFurthestOfTwoContinuations) {
  const std::vector<SegmentName> all = {link_of(2, 5, 1, 0), link_of(6, 8, 2, 1),
                                        link_of(6, 7, 3, 1), link_of(9, 9, 4, 2)};
  EXPECT_THAT(chain_ids(all, all[0]), testing::ElementsAre(1, 2, 4));
}

TEST(Chain, IncludesAMissingHeadSegment) {
  EXPECT_THAT(chain_ids({link_of(2, 5, 1, 0)}, link_of(6, 8, 2, 1)), testing::ElementsAre(1, 2));
}

// A timeline with a full backup of revision 1, whose running writer has named `last`.
Timeline with_head_at(const SegmentName& last, absl::Time time,
                      const std::vector<SegmentName>& segments) {
  Head head;
  head.revision = last.last;
  head.segment = last;
  head.time = time;
  head.writer_id = "writer";
  Timeline out{"t", head, {complete_full(1)}, {}};
  choose_chains(out, segments);
  return out;
}

// The late head named the dead writer's last segment, which hid all that its successor had added.
TEST(Chains, PassALateHead) {
  const std::vector<SegmentName> all = {link_of(2, 5, 1, 0), link_of(6, 6, 2, 1),
                                        link_of(6, 8, 3, 1), link_of(9, 12, 4, 3)};
  const Timeline timeline = with_head_at(all[1], second(6), all);
  EXPECT_THAT(timeline.chain, testing::ElementsAre(all[0], all[2], all[3]));
  EXPECT_TRUE(timeline.alternatives.empty());
}

TEST(Chains, PassALateHeadToAChangeOfUsers) {
  SegmentName users = link_of(7, 6, 4, 3);
  users.time = second(9);
  const std::vector<SegmentName> all = {link_of(2, 5, 1, 0), link_of(6, 6, 2, 1),
                                        link_of(6, 6, 3, 1), users};
  EXPECT_EQ(with_head_at(all[1], second(6), all).chain.back(), users);
}

// A writer that continued the late head found its next revisions compacted, and began a new chain.
TEST(Chains, KeepWhatANeedlessGapSkips) {
  const std::vector<SegmentName> all = {link_of(2, 5, 1, 0), link_of(6, 8, 2, 1),
                                        link_of(9, 12, 3, 2), link_of(10, 15, 4, 0)};
  const Timeline timeline = with_head_at(all[3], second(15), all);
  ASSERT_EQ(timeline.alternatives.size(), 1);
  EXPECT_EQ(chain_for(timeline, 8), &timeline);
  EXPECT_EQ(chain_for(timeline, 12), &timeline.alternatives.front());
  EXPECT_EQ(chain_for(timeline, 13), nullptr);
}

TEST(Chains, DoNotEndAtAnOldUploadBeyondTheHead) {
  const std::vector<SegmentName> all = {link_of(2, 5, 1, 0), link_of(6, 20, 2, 1),
                                        link_of(6, 8, 3, 1)};
  EXPECT_EQ(with_head_at(all[2], second(100), all).chain.back(), all[2]);
}

TEST(Chains, HaveNoAlternativeForDuplicates) {
  const std::vector<SegmentName> all = {link_of(2, 5, 1, 0), link_of(6, 7, 2, 1),
                                        link_of(6, 8, 3, 1)};
  EXPECT_TRUE(with_head_at(all[2], second(8), all).alternatives.empty());
}

TEST(RestoreRanges, EndAtGapsAndMissingFiles) {
  Timeline timeline{"t",
                    missing_file("head"),
                    {complete_full(1), complete_full(7)},
                    {link_of(2, 5, 1, 0), link_of(6, 9, 2, 1), link_of(20, 25, 3, 0),
                     link_of(26, 30, 4, 3), link_of(31, 35, 6, 5)}};
  EXPECT_EQ(ranges_text(timeline), "1-9 ");
  timeline.fulls.push_back(complete_full(22));
  EXPECT_EQ(ranges_text(timeline), "1-9 22-30 ");
  timeline.fulls.push_back(complete_full(30));
  timeline.fulls.push_back(complete_full(40));
  EXPECT_EQ(ranges_text(timeline), "1-9 22-35 40-40 ");
}

TEST(SegmentsToRestore, LeaveOutUsersThatTheFullBackupHas) {
  const Timeline timeline{"t",
                          missing_file("head"),
                          {complete_full(7)},
                          {link_of(2, 5, 1, 0), link_of(6, 5, 2, 1), link_of(6, 6, 3, 2),
                           link_of(7, 9, 4, 3), link_of(10, 9, 5, 4), link_of(10, 12, 6, 5)}};
  const auto ids = [&](absl::Time after_segments, Revision revision) {
    Manifest manifest;
    manifest.after_segments = after_segments;
    std::vector<uint32_t> out;
    for (const auto& name :
         segments_to_restore(timeline, complete_full(7).name, manifest, revision))
      out.push_back(name.id);
    return out;
  };
  EXPECT_THAT(ids(second(4), 12), testing::ElementsAre(2, 4, 5, 6));
  EXPECT_THAT(ids(second(5), 12), testing::ElementsAre(4, 5, 6));
  EXPECT_THAT(ids(second(5), 8), testing::ElementsAre(4));
  EXPECT_THAT(ids(second(5), 7), testing::IsEmpty());
}

TEST(RestoreRanges, LastUntilTheHeadOfAnIdleStore) {
  Head head;
  head.revision = 5;
  head.time = second(100);
  Timeline timeline{"t", head, {complete_full(1)}, {link_of(2, 5, 1, 0)}};
  EXPECT_EQ(restore_ranges(timeline).back().last_time, second(100));
  timeline.chain.clear();
  EXPECT_EQ(restore_ranges(timeline).back().last_time, second(1));
}

}  // namespace
}  // namespace keelson::backup
