// Members whose data differs are found and named.
#include "shim/cluster/hash_checks.h"

#include <gtest/gtest.h>

#include "tests/backends/state/store/harness.h"
#include "tests/support/manual_clock.h"
#include "tests/support/members_log.h"
#include "tests/support/page_client.h"

namespace keelson::cluster {
namespace {

using model::AlarmMember;
using model::AlarmType;
using model::Error;
using model::HashReply;
using store::Awaited;

class HashChecksTest : public testing::Test {
 protected:
  HashChecksTest()
      : own_(log_),
        checks_({own_.store(), own_.running->cluster(),
                 [this](Revision revision, auto done) { answer(revision, std::move(done)); },
                 waiter_, own_.logger, clock_, std::chrono::seconds(10)}) {}
  void SetUp() override {
    own_.start();
    for (int i = 0; i < 5; ++i) own_.put("k", std::to_string(i));
  }

  HashReply hash(Revision revision) {
    Awaited<HashReply> reply;
    own_.store().hash_kv(revision, reply.done());
    return reply.get();
  }
  // Members 2, 3 and so on, who have what this one has but for `changes`.
  using Change = std::function<void(HashReply&)>;
  void others(std::vector<Change> changes) { changes_ = std::move(changes); }
  void answer(Revision revision, base::Done<std::vector<MemberHash>> done) {
    asked_.push_back(revision);
    std::vector<MemberHash> out;
    for (const Change& change : changes_) {
      out.push_back({{MemberId(out.size() + 2), "", {}, {}, false}, {hash(revision)}});
      change(out.back().reply);
    }
    std::move(done)(std::move(out));
  }
  // Compacts, and waits until that has its hash.
  void compact(Revision revision) {
    ASSERT_EQ(own_.propose(store::command_of(model::CompactionRequest{revision, true})).get().error,
              Error::kNone);
    ASSERT_LT(hash(revision).compact_revision, revision);
  }
  std::vector<AlarmMember> alarms() { return own_.store().status().alarms; }
  static AlarmMember corrupt(uint64_t member) { return {MemberId(member), AlarmType::kCorrupt}; }

  static void same(HashReply&) {}
  static void changed(HashReply& reply) { reply.hash += 1; }
  static void compacting(HashReply& reply) { reply.compact_revision = reply.hash_revision; }
  static void silent(HashReply& reply) { reply.error = Error::kTimeout; }

  tests::MembersLog log_;
  store::Harness own_;
  base::Waiter waiter_;
  tests::ManualClock clock_;
  std::vector<Change> changes_;
  std::vector<Revision> asked_;
  HashChecks checks_;
};

TEST_F(HashChecksTest, AMemberWithOtherDataDoesNotStart) {
  others({same, silent, [](HashReply& reply) { reply.error = Error::kFutureRev; },
          [](HashReply& reply) { changed(reply), reply.compact_revision = 3; }});
  EXPECT_EQ(checks_.at_start(MemberId(1)), absl::OkStatus());
  EXPECT_EQ(asked_, std::vector<Revision>{6});
  others({same, changed});
  EXPECT_EQ(checks_.at_start(MemberId(1)),
            absl::DataLossError("1 found data inconsistency with peers"));
}

TEST_F(HashChecksTest, TheLeaderNamesWhoDiffers) {
  others({same, silent});
  checks_.newest();
  EXPECT_TRUE(alarms().empty());
  others({same, changed});
  checks_.newest();
  EXPECT_EQ(alarms(), std::vector<AlarmMember>{corrupt(3)});
  EXPECT_EQ(own_.propose(store::put_command("k", "v")).get().error, Error::kCorrupt);
}

TEST_F(HashChecksTest, NobodyIsAheadOfTheLeader) {
  others({[](HashReply& reply) { reply.revision = 100; }});
  checks_.newest();
  EXPECT_EQ(alarms(), std::vector<AlarmMember>{corrupt(2)});
}

TEST_F(HashChecksTest, OthersCheckNothing) {
  log_.lead(MemberId(2));
  others({changed});
  checks_.newest();
  checks_.compactions();
  EXPECT_TRUE(asked_.empty());
}

TEST_F(HashChecksTest, CompactionsAreComparedOnce) {
  checks_.compactions();
  EXPECT_TRUE(asked_.empty());
  compact(3);
  compact(5);
  others({same, silent});  // so the one before is looked at, too
  checks_.compactions();
  EXPECT_EQ(asked_, (std::vector<Revision>{5, 3}));
  others({same, same});
  checks_.compactions();
  checks_.compactions();
  EXPECT_EQ(asked_, (std::vector<Revision>{5, 3, 5}));
  EXPECT_TRUE(alarms().empty());
}

TEST_F(HashChecksTest, TheMinorityIsWrong) {
  compact(3);
  others({same, changed});
  checks_.compactions();
  EXPECT_EQ(alarms(), std::vector<AlarmMember>{corrupt(3)});
}

TEST_F(HashChecksTest, TheLeaderMayBeWrongItself) {
  compact(3);
  others({changed, changed});
  checks_.compactions();
  EXPECT_EQ(alarms(), std::vector<AlarmMember>{corrupt(1)});
}

TEST_F(HashChecksTest, WithoutAMajorityNobodyIsNamed) {
  compact(3);
  others({changed});
  checks_.compactions();
  EXPECT_EQ(alarms(), std::vector<AlarmMember>{corrupt(0)});
}

// A check that came before the third member had compacted raised the alarm for member 0.
TEST_F(HashChecksTest, ASlowMemberBreaksTheTie) {
  compact(3);
  others({changed, compacting});
  checks_.compactions();
  checks_.compactions();
  EXPECT_EQ(asked_, (std::vector<Revision>{3, 3}));
  EXPECT_TRUE(alarms().empty());
  others({changed, same});
  clock_.advance(kTieTimeout);  // even the last look counts
  checks_.compactions();
  EXPECT_EQ(alarms(), std::vector<AlarmMember>{corrupt(2)});
}

TEST_F(HashChecksTest, ATieIsReportedIfTheThirdMemberStaysDown) {
  compact(3);
  others({changed, silent});
  checks_.compactions();
  clock_.advance(kTieTimeout / 2);
  checks_.compactions();
  EXPECT_TRUE(alarms().empty());
  clock_.advance(kTieTimeout / 2);
  checks_.compactions();
  EXPECT_EQ(alarms(), std::vector<AlarmMember>{corrupt(0)});
}

TEST_F(HashChecksTest, ATieOutlastsItsEvidenceAndTheLeadership) {
  compact(3);
  others({changed, silent});
  checks_.compactions();
  compact(5);
  log_.lead(MemberId(3));
  others({silent, same});
  checks_.compactions();
  EXPECT_EQ(alarms(), std::vector<AlarmMember>{corrupt(2)});
  checks_.compactions();
  EXPECT_EQ(asked_, (std::vector<Revision>{3, 3}));
}

class HashPageTest : public HashChecksTest {
 protected:
  void SetUp() override {
    HashChecksTest::SetUp();
    client_.page = hash_page(own_.store(), own_.running->cluster(), [](const auto&, auto respond) {
      respond({404, {}, ""});
    });
  }
  HashReply ask(Revision revision, ClusterId cluster = ClusterId(0xc1)) {
    Awaited<std::vector<MemberHash>> answers;
    ask_for_hashes(client_, {{MemberId(1), "", {"http://one:2380"}, {}, false}},
                   {cluster, revision, std::chrono::seconds(10)}, answers.done());
    return answers.get().at(0).reply;
  }
  std::string page(const std::string& method, const std::string& body) {
    Awaited<base::HttpResponse> answer;
    const auto done = std::make_shared<base::Done<base::HttpResponse>>(answer.done());
    base::HttpRequest request;
    request.method = method;
    request.path = "/members/hashkv";
    request.body = body;
    client_.page(std::move(request),
                 [done](base::HttpResponse got) { std::move (*done)(std::move(got)); });
    const base::HttpResponse got = answer.get();
    return std::to_string(got.status) + " " + got.body;
  }
  tests::PageClient client_;
};

TEST_F(HashPageTest, TellsWhatTheStoreHas) {
  const HashReply own = hash(4), told = ask(4);
  EXPECT_EQ(client_.asked.back(), "GET one/members/hashkv");
  EXPECT_EQ(told.error, Error::kNone);
  EXPECT_EQ(told.hash, own.hash);
  EXPECT_EQ(told.revision, 6);
  EXPECT_EQ(told.hash_revision, 4);
  EXPECT_EQ(told.compact_revision, -1);
  EXPECT_EQ(ask(7).error, Error::kFutureRev);
  compact(5);
  EXPECT_EQ(ask(4).error, Error::kCompacted);
  EXPECT_EQ(ask(0, ClusterId(2)).error, Error::kTimeout);
  client_.page = nullptr;
  EXPECT_EQ(ask(0).error, Error::kTimeout);
}

TEST_F(HashPageTest, SpeaksAsEtcd) {
  EXPECT_EQ(page("GET", R"({"revision":6})"), R"(200 {"header":{"revision":6},"hash":)" +
                                                  std::to_string(hash(6).hash) +
                                                  R"(,"compact_revision":-1,"hash_revision":6})");
  EXPECT_EQ(page("GET", R"({"revision":9})"), "400 mvcc: required revision is a future revision\n");
  EXPECT_EQ(page("GET", ""), "400 error unmarshalling request\n");
  EXPECT_EQ(page("GET", R"({"revision":"6"})"), "400 error unmarshalling request\n");
  EXPECT_EQ(page("POST", "{}"), "405 Method Not Allowed\n");
}

}  // namespace
}  // namespace keelson::cluster
