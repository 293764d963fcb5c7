// What the model leaves out: new stores, other stores, Galera, aliases and the reasons.
#include "backends/sql/choice/rule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backends/sql/choice/position_file.h"

namespace keelson::tests {
namespace {

using sql::Observation;
using sql::Role;
using testing::HasSubstr;
using testing::Not;

constexpr ClusterId kStore{1};

Observation empty(const std::string& address, Role role = Role::kPrimary) {
  Observation out;
  out.address = out.server.key = address;
  out.server.role = role;
  return out;
}

Observation down(const std::string& address) {
  Observation out = empty(address);
  out.error = address + " is down";
  return out;
}

// Has the position, and the takeover that the instance remembers.
Observation copy(const std::string& address, Role role = Role::kPrimary) {
  Observation out = empty(address, role);
  out.cluster = kStore;
  out.takeover = {1, 100};
  out.history = sql::History::kSame;
  return out;
}

Observation named(Observation seen, int64_t epoch = 1) {
  seen.self_named = true;
  seen.takeover.epoch = epoch;
  return seen;
}

Observation keyed(Observation seen) {
  seen.server.key = "the same";
  return seen;
}

class Rule : public testing::Test {
 protected:
  Rule() {
    memory_.cluster = kStore;
    memory_.settle("a", {1, 100});
  }
  // "use ADDRESS", "create ADDRESS", or the reason.
  std::string choose(std::vector<Observation> servers) {
    situation_.servers = std::move(servers);
    const sql::Choice choice = sql::choose_server(memory_, situation_);
    if (choice.action == sql::Choice::Action::kUse) return "use " + choice.server.address;
    if (choice.action == sql::Choice::Action::kCreate) return "create " + choice.server.address;
    return choice.reason;
  }
  void pass(int seconds) { situation_.now = situation_.now + std::chrono::seconds(seconds); }

  sql::Memory memory_;
  sql::Situation situation_;
};

TEST_F(Rule, AMoveIsJudgedAgainIfHomeHasLaterWrites) {
  sql::Position position;
  position.seq = 5;
  const auto later_seq = [&](const Observation& home, const Observation& other) -> int64_t {
    situation_.servers = {home, other};
    const sql::Choice choice = sql::choose_server(memory_, situation_);
    const auto later = sql::later_position_at_home(memory_, situation_, choice, position);
    return later ? later->seq : 0;
  };
  Observation home = named(copy("a"));
  home.head.seq = 5;
  EXPECT_EQ(later_seq(home, named(copy("b"), 2)), 0);
  home.head.seq = 6;
  EXPECT_EQ(later_seq(home, named(copy("b"), 2)), 6);
  EXPECT_EQ(later_seq(home, copy("b", Role::kReplica)), 0);
  home.history = sql::History::kOther;
  EXPECT_EQ(later_seq(home, named(copy("b"), 2)), 0);
}

TEST_F(Rule, AStoreIsCreatedOnTheOnlyPrimaryOnceAllAnswer) {
  situation_.starting = true;
  EXPECT_THAT(choose({empty("a"), down("b")}), HasSubstr("omit it from the URL once; b is down"));
  EXPECT_THAT(choose({empty("a"), empty("b")}), HasSubstr("make the replicas read-only"));
  EXPECT_EQ(choose({empty("a", Role::kReplica), empty("b")}), "create b");
  EXPECT_EQ(choose({keyed(empty("b")), keyed(empty("a"))}), "create a");
  situation_.several_primaries = true;
  EXPECT_EQ(choose({empty("b"), empty("a")}), "create a");
}

TEST_F(Rule, TheMemoryOfAnotherStoreIsDroppedOnceAllAnswer) {
  Observation other = named(copy("b"));
  other.cluster = ClusterId(2);
  EXPECT_THAT(choose({down("a"), other}), HasSubstr("another cluster ID"));
  situation_.starting = true;
  EXPECT_THAT(choose({down("a"), other}), HasSubstr("found another store"));
  EXPECT_THAT(choose({named(copy("a")), other}), HasSubstr("hold different stores"));
  EXPECT_EQ(memory_.cluster, kStore);
  EXPECT_EQ(choose({empty("a"), other}), "use b");
  EXPECT_EQ(memory_.cluster, ClusterId());
}

TEST_F(Rule, WritesAreGivenUpAfterFifteenSecondsWithoutABreak) {
  Observation behind = copy("b");
  behind.history = sql::History::kOther;
  EXPECT_THAT(choose({down("a"), behind}), HasSubstr("waiting 15 s"));
  pass(14);
  EXPECT_EQ(choose({named(copy("a")), behind}), "use a");
  EXPECT_THAT(choose({down("a"), behind}), HasSubstr("waiting"));
  pass(14);
  EXPECT_THAT(choose({down("a"), behind}), HasSubstr("waiting"));
  pass(1);
  EXPECT_EQ(choose({down("a"), behind}), "use b");
}

TEST_F(Rule, AFormerPrimaryBehindTheOnlyAddressWaitsThirtySeconds) {
  memory_.takeover.epoch = 2;
  choose({named(copy(""))});
  pass(29);
  EXPECT_THAT(choose({named(copy(""))}), HasSubstr("is a former primary; waiting 30 s"));
  pass(1);
  EXPECT_EQ(choose({named(copy(""))}), "use ");
}

TEST_F(Rule, GaleraNodesAreNoRivalsAndAllChooseTheSame) {
  choose({keyed(named(copy("a"))), keyed(copy("b")), keyed(copy("c"))});
  pass(60);
  EXPECT_EQ(choose({keyed(named(copy("a"))), keyed(copy("b")), keyed(copy("c"))}), "use a");
  EXPECT_EQ(choose({down("a"), keyed(copy("c")), keyed(copy("b"))}), "use b");
  Observation taken = keyed(named(copy("c"), 2)), home = keyed(copy("a"));
  taken.history = sql::History::kUnknown;
  home.takeover = taken.takeover;
  EXPECT_EQ(choose({home, down("b"), taken}), "use c");
  EXPECT_EQ(choose({home, down("b"), down("c")}), "use a");
}

TEST_F(Rule, DeclaredPrimariesAreNoRivals) {
  situation_.several_primaries = true;
  choose({named(copy("a")), copy("b")});
  pass(60);
  EXPECT_EQ(choose({named(copy("a")), copy("b")}), "use a");
  EXPECT_EQ(choose({down("a"), copy("b")}), "use b");
}

TEST_F(Rule, AReadOnlyPrimaryServesUntilAnotherServerIsPromoted) {
  const Observation fenced = named(copy("a", Role::kReadOnlyPrimary));
  EXPECT_EQ(choose({fenced, copy("b", Role::kReplica)}), "use a");
  EXPECT_EQ(choose({fenced, copy("b")}), "use b");
}

// A fenced former primary was served from while the current one was restarting.
TEST_F(Rule, AReadOnlyPrimaryNeedsAnAnswerFromEveryServer) {
  Observation fenced = named(copy("a", Role::kReadOnlyPrimary));
  for (const bool starting : {false, true}) {
    situation_.starting = starting;
    if (starting) memory_ = {};
    choose({fenced, down("b")});
    pass(60);
    EXPECT_THAT(choose({fenced, down("b")}),
                HasSubstr("(b is down): make that server available, or remove it from the URL"));
    EXPECT_EQ(choose({fenced, copy("b", Role::kReadOnlyPrimary), empty("c")}), "use a");
    if (!starting) {
      EXPECT_EQ(choose({named(copy("a")), down("b")}), "use a");
    }
  }
  fenced.server.unknown_sibling = "its name has a silent address";
  EXPECT_THAT(choose({fenced}), HasSubstr("may have taken over (its name has a silent address)"));
}

// An instance moved to a logical replica when it lost its way to the primary.
TEST_F(Rule, AReadOnlyCopyIsNeverTakenOver) {
  const Observation subscriber = copy("b", Role::kReadOnlyPrimary);
  choose({down("a"), subscriber});
  pass(60);
  EXPECT_THAT(choose({down("a"), subscriber}), HasSubstr("no instance has written through"));
  EXPECT_THAT(choose({subscriber}), HasSubstr("no instance has written through"));
  EXPECT_THAT(choose({copy("a", Role::kReplica), named(subscriber)}),
              HasSubstr("is a copy of the server that this instance has used"));
  EXPECT_EQ(choose({down("a"), copy("b")}), "use b");
}

TEST_F(Rule, AReadOnlyPrimaryMustHaveAllThatIsKnown) {
  const Observation full = named(copy("a", Role::kReadOnlyPrimary));
  Observation rolled_back = full, later = copy("b", Role::kReplica);
  rolled_back.history = sql::History::kOther;
  later.takeover.epoch = 2;
  EXPECT_THAT(choose({rolled_back}), HasSubstr("may lack writes"));
  EXPECT_THAT(choose({full, later}), HasSubstr("b has a later or a conflicting takeover"));
  EXPECT_EQ(choose({full, named(copy("b", Role::kReadOnlyPrimary), 2)}), "use b");
  memory_.takeover.epoch = 2;
  EXPECT_THAT(choose({full}), HasSubstr("is a former primary"));
}

TEST_F(Rule, AReadOnlyPrimaryServesAfterACleanRestartAndAfterARestore) {
  Observation full = copy("a", Role::kReadOnlyPrimary);
  full.restarted = true;
  EXPECT_EQ(choose({full, copy("b", Role::kReplica)}), "use a");
  situation_.starting = true;
  memory_ = {};
  Observation never_served = copy("a", Role::kReadOnlyPrimary);
  never_served.takeover = {};
  EXPECT_EQ(choose({never_served}), "use a");
}

TEST_F(Rule, ARestartIsTheRemedyForARecreatedDatabase) {
  EXPECT_THAT(choose({empty("a"), empty("b", Role::kReplica)}), HasSubstr("restart this instance"));
  EXPECT_THAT(choose({down("a"), copy("b", Role::kReplica)}), Not(HasSubstr("restart")));
  situation_.starting = true;
  EXPECT_THAT(choose({empty("a"), copy("b", Role::kReplica)}), Not(HasSubstr("restart")));
  EXPECT_EQ(choose({empty("a"), empty("b", Role::kReplica)}), "create a");
}

TEST_F(Rule, TwoPromotedReplicasNeedTheOperator) {
  EXPECT_THAT(choose({down("a"), copy("b"), copy("c")}),
              testing::AllOf(HasSubstr("either may be"), HasSubstr("keelson bump-revision")));
}

TEST(ServerRecord, NamesAServerWhoseTablesWereCreatedAgain) {
  sql::ServerRecord record;
  record.server = "server 1 node n 3306 created 17 cluster u";
  EXPECT_TRUE(record.names({"server 1 node n 3306 created 1800 cluster u"}));
  EXPECT_FALSE(record.names({"server 1 node n 3306 created 17 cluster v"}));
  record.server = "server 1 created 17";
  EXPECT_TRUE(record.names({"server 1 created 18"}));
  EXPECT_FALSE(record.names({"server 12 created 17"}));
}

TEST(ServerRecord, OnlyACleanRestartOfTheSameFilesContinuesOnANewTimeline) {
  sql::ServerRecord record;
  record.take_over({.id = "table 1, system 2, timeline 01", .data_directory = "files"}, {1, 100});
  const sql::ServerIdentity restarted{.id = "table 1, system 2, timeline 02",
                                      .data_directory = "files"};
  EXPECT_TRUE(record.is_restarted(restarted));
  sql::ServerIdentity standby = restarted, recovered = restarted, from_a_dump = restarted;
  standby.data_directory = "other files";
  recovered.replayed = true;
  from_a_dump.id = "table 9, system 2, timeline 02";
  EXPECT_FALSE(record.is_restarted(standby));
  EXPECT_FALSE(record.is_restarted(recovered));
  EXPECT_FALSE(record.is_restarted(from_a_dump));
  record.data_directory = "";
  EXPECT_FALSE(record.is_restarted({.id = restarted.id}));
}

TEST(PositionFile, IsReadWholeOrNotAtAll) {
  sql::SavedPosition saved{.memory = {}, .position = {3, 9, std::string(32, '\xfe')}, .bumped = 5};
  saved.memory.cluster = ClusterId(UINT64_MAX);
  saved.memory.settle("a:1", {2, 100});
  saved.memory.rivals = {"b:1", "c:1"};
  const std::string text = sql::encode_position(saved);
  const sql::SavedPosition read = sql::decode_position(text).value();
  EXPECT_EQ(read.position, saved.position);
  EXPECT_EQ(read.bumped, 5);
  EXPECT_EQ(read.memory.cluster, saved.memory.cluster);
  EXPECT_EQ(read.memory.home, "a:1");
  EXPECT_EQ(read.memory.takeover, saved.memory.takeover);
  EXPECT_EQ(read.memory.rivals, saved.memory.rivals);
  for (size_t size = 0; size + 1 < text.size(); ++size)
    EXPECT_FALSE(sql::decode_position(text.substr(0, size)).ok()) << size;
  std::string damaged = text;
  damaged[text.find("fefe")] = 'x';
  EXPECT_FALSE(sql::decode_position(damaged).ok());
}

Observation beating(Observation seen, int64_t heartbeat) {
  seen.heartbeat = heartbeat;
  return seen;
}

TEST_F(Rule, ANewInstanceNeedsWitnessesWhileAServerIsSilent) {
  memory_ = {};
  situation_.starting = true;
  const Observation used = named(copy("a"));
  EXPECT_THAT(choose({beating(used, 500), down("b")}), HasSubstr("checking whether instances"));
  EXPECT_THAT(choose({beating(used, 500), down("b")}), HasSubstr("checking whether instances"));
  EXPECT_THAT(choose({used, down("b")}), HasSubstr("may be a former primary"));
  EXPECT_EQ(choose({beating(used, 1500), down("b")}), "use a");
}

TEST_F(Rule, ANewInstanceNeedsNoWitnessOtherwise) {
  situation_.starting = true;
  EXPECT_EQ(choose({named(copy("a")), down("b")}), "use a");
  memory_ = {};
  EXPECT_EQ(choose({named(copy("a")), copy("b", Role::kReplica)}), "use a");
  EXPECT_THAT(choose({down("a"), copy("b")}), HasSubstr("waiting 15 s"));
  pass(15);
  EXPECT_EQ(choose({down("a"), copy("b")}), "use b");
  situation_.several_primaries = true;
  EXPECT_EQ(choose({named(copy("a")), down("b")}), "use a");
}

}  // namespace
}  // namespace keelson::tests
