// The log in memory: places, terms, cuts at both ends.

#include "raft/core/log.h"

#include <gtest/gtest.h>

#include "tests/support/raft_member.h"

namespace keelson::core {
namespace {

Entry log_entry(uint64_t term, uint64_t index) {
  Entry out = tests::text_entry("xy");
  out.term = Term(term);
  out.index = Index(index);
  return out;
}

// Entries behind `before`, of these terms, with two bytes each.
Log log_of(Position before, const std::vector<uint64_t>& terms) {
  Log log(before);
  for (uint64_t term : terms) log.append(log_entry(term, log.last().index.value() + 1));
  return log;
}

Position at(uint64_t index, uint64_t term) {
  return {Index(index), Term(term)};
}

TEST(Log, KnowsTheTermsOfWhatItHolds) {
  const Log log = log_of(at(5, 2), {2, 3, 3});
  EXPECT_EQ(log.last(), at(8, 3));
  EXPECT_EQ(log.term(Index(4)), std::nullopt) << "given up";
  EXPECT_EQ(log.term(Index(5)), Term(2)) << "the place before the first entry";
  EXPECT_EQ(log.term(Index(7)), Term(3));
  EXPECT_EQ(log.term(Index(9)), std::nullopt) << "not there yet";
  EXPECT_TRUE(Log().matches(Position())) << "every log begins alike";
}

TEST(Log, FindsTheLastPlaceOfATerm) {
  const Log log = log_of(at(5, 2), {2, 4, 4, 6});
  EXPECT_EQ(log.find_conflict_by_term(Index(9), Term(9)), at(9, 6));
  EXPECT_EQ(log.find_conflict_by_term(Index(99), Term(5)), at(8, 4));
  EXPECT_EQ(log.find_conflict_by_term(Index(7), Term(5)), at(7, 4));
  EXPECT_EQ(log.find_conflict_by_term(Index(9), Term(3)), at(6, 2));
  EXPECT_EQ(log.find_conflict_by_term(Index(5), Term(3)), at(5, 2));
  EXPECT_EQ(log.find_conflict_by_term(Index(9), Term(1)), at(5, 0)) << "before what is known";
  EXPECT_EQ(log.find_conflict_by_term(Index(3), Term(9)), at(3, 0));
}

TEST(Log, IsCutAtBothEnds) {
  Log log = log_of({}, {1, 1, 2, 2, 3});
  EXPECT_EQ(log.bytes(), 10u);
  log.compact(Index(3));
  EXPECT_EQ(log.before(), at(3, 2));
  log.truncate_after(Index(4));
  EXPECT_EQ(log.last(), at(4, 2));
  EXPECT_EQ(log.bytes(), 2u);
  log.compact(Index(4));
  EXPECT_EQ(log.last(), at(4, 2)) << "its place is known without an entry";
  EXPECT_EQ(log.bytes(), 0u);
}

TEST(Log, CopiesAsMuchAsFitsAndOneAtLeast) {
  const Log log = log_of({}, {1, 1, 1, 1});
  auto copied = [&](uint64_t from, uint64_t bytes) {
    std::vector<Entry> out;
    log.copy(Index(from), bytes, out);
    return out.size();
  };
  EXPECT_EQ(copied(1, 5), 2u);
  EXPECT_EQ(copied(1, 6), 3u);
  EXPECT_EQ(copied(3, 100), 2u);
  EXPECT_EQ(copied(1, 1), 1u);
  EXPECT_EQ(copied(5, 100), 0u);
}

TEST(LogDeathTest, RefusesWhatWouldBreakIt) {
  Log log = log_of({}, {2, 2});
  EXPECT_DEATH(log.append(log_entry(2, 4)), "gap");
  EXPECT_DEATH(log.append(log_entry(1, 3)), "terms decrease");
  log.compact(Index(1));
  EXPECT_DEATH(log.truncate_after(Index(0)), "truncation before");
  EXPECT_DEATH(log.compact(Index(3)), "outside");
  std::vector<Entry> out;
  EXPECT_DEATH(log.copy(Index(1), 100, out), "copy from outside");
  EXPECT_DEATH(log.copy(Index(4), 100, out), "copy from outside");
}

}  // namespace
}  // namespace keelson::core
