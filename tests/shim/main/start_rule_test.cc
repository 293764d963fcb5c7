// Which starts are refused, and which must not be.
#include "shim/main/start_rule.h"

#include <gmock/gmock.h>

#include "backends/transfer/backup/format/layout.h"

namespace keelson::main {
namespace {

using base::Backend;

constexpr ClusterId kRemembered{1}, kOther{2};
constexpr int64_t kLastTakeover = 1000;

std::string_view case_of(const StartFacts& facts) {
  const std::optional<StartRefusal> refusal = judge_start(facts);
  return refusal ? refusal->case_name : "serve";
}

// Of a data directory that has served a store on PostgreSQL.
StartFacts after_postgres(Backend backend, StoreFound found, ClusterId cluster = {}) {
  StartFacts facts{.backend = backend, .found = found};
  facts.served_last.memory.cluster = kRemembered;
  facts.served_last.memory.takeover = {1, kLastTakeover};
  facts.served_last.backend = "postgres";
  facts.database.cluster = cluster;
  return facts;
}

TEST(StartRule, AFirstStartAndARestartServe) {
  for (const Backend backend : {Backend::kNative, Backend::kSqlite, Backend::kPostgres}) {
    for (const StoreFound found : {StoreFound::kUnknown, StoreFound::kNothing, StoreFound::kUsed})
      EXPECT_EQ(case_of({.backend = backend, .found = found}), "serve");
  }
  EXPECT_EQ(case_of(after_postgres(Backend::kPostgres, StoreFound::kUsed, kRemembered)), "serve");
}

TEST(StartRule, NoEmptyStoreReplacesAnother) {
  for (const Backend backend : {Backend::kNative, Backend::kSqlite, Backend::kPostgres})
    EXPECT_EQ(case_of(after_postgres(backend, StoreFound::kNothing)), "store is missing");
  StartFacts facts{.backend = Backend::kMysql, .found = StoreFound::kNothing};
  facts.database.has_kine_table = true;
  EXPECT_EQ(case_of(facts), "beside kine's table");
  facts.has_native_writes = true;
  EXPECT_EQ(case_of(facts), "beside a native store");
  facts.has_sqlite_file = true;
  EXPECT_EQ(case_of(facts), "beside an SQLite store");
  facts.found = StoreFound::kUsed;
  EXPECT_EQ(case_of(facts), "serve");
}

TEST(StartRule, ACopyOrAClusterMayReplaceTheRememberedStore) {
  EXPECT_EQ(case_of(after_postgres(Backend::kNative, StoreFound::kCluster)), "serve");
  EXPECT_EQ(case_of(after_postgres(Backend::kMysql, StoreFound::kUnserved, kOther)), "serve");
  StartFacts facts = after_postgres(Backend::kPostgres, StoreFound::kUsed, kOther);
  facts.database.copied_at = kLastTakeover + 1;
  EXPECT_EQ(case_of(facts), "serve");
  facts.served_last.saved_at = kLastTakeover + 2;
  EXPECT_EQ(case_of(facts), "another store");
  facts.database.copied_from.cluster = kRemembered;
  EXPECT_EQ(case_of(facts), "serve");
}

TEST(StartRule, ACopyIsOutdatedOnceItsSourceHasBeenServed) {
  StartFacts facts = after_postgres(Backend::kMysql, StoreFound::kUnserved, kOther);
  facts.served_last.position.next_index = 11;
  facts.database.copied_from = {kRemembered, MemberId(), Index(10)};
  EXPECT_EQ(case_of(facts), "serve");
  facts.served_last.position.next_index = 12;
  EXPECT_EQ(case_of(facts), "source has gone on");
  facts.database.copied_from.last = Index();  // a restore goes back on purpose
  EXPECT_EQ(case_of(facts), "serve");

  // The members that stop later have a few more entries than the one that was copied.
  facts.database.copied_from = {kRemembered, MemberId(1), Index(10)};
  facts.native_log = {kRemembered, MemberId(2), Index(12)};
  EXPECT_EQ(case_of(facts), "serve");
  facts.native_log.member = MemberId(1);
  EXPECT_EQ(case_of(facts), "source has gone on");

  EXPECT_EQ(case_of(after_postgres(Backend::kNative, StoreFound::kUnserved)),
            "SQL store served since");
}

TEST(StartRule, AnAcceptedStoreGivesUpOnlyTheBackupsOfTheStoreThatItReplaces) {
  StartFacts facts = after_postgres(Backend::kPostgres, StoreFound::kNothing);
  facts.given_up = judge_start(facts).value().gives_up;
  EXPECT_EQ(case_of(facts), "serve");
  facts.behind_backup.emplace().timeline = backup::timeline_name(absl::UnixEpoch(), kRemembered, 0);
  EXPECT_EQ(case_of(facts), "serve");
  facts.behind_backup->timeline = backup::timeline_name(absl::UnixEpoch(), kOther, 0);
  EXPECT_EQ(case_of(facts), "accepted, but behind a backup");
  facts.given_up = judge_start(facts).value().gives_up;
  EXPECT_EQ(case_of(facts), "serve");
}

// 0.6.0 left the position file beside a native store that it went on to serve.
TEST(StartRule, APositionFileOfAnEarlierReleaseStopsNoNativeStore) {
  StartFacts facts = after_postgres(Backend::kNative, StoreFound::kUsed);
  EXPECT_EQ(case_of(facts), "SQL store served since");
  facts.served_last.backend = "";
  EXPECT_EQ(case_of(facts), "serve");
}

TEST(StartRule, KineMayCompactButNotWrite) {
  StartFacts facts{.backend = Backend::kPostgres, .found = StoreFound::kUsed};
  facts.database.has_kine_table = true;
  facts.database.kine_id_at_copy = 50;
  facts.database.kine_id_now = 49;
  EXPECT_EQ(case_of(facts), "serve");
  facts.database.kine_id_now = 51;
  EXPECT_EQ(case_of(facts), "kine has written");
}

TEST(StartRule, ACodeAcceptsOneAccident) {
  const StartFacts first_instance = after_postgres(Backend::kPostgres, StoreFound::kNothing);
  const StartRefusal refusal = judge_start(first_instance).value();
  EXPECT_THAT(refusal.message, testing::EndsWith("--accept-store=" + refusal.code));
  StartFacts second_instance = after_postgres(Backend::kPostgres, StoreFound::kUsed, kOther);
  EXPECT_EQ(judge_start(second_instance).value().code, refusal.code);
  StartFacts later = first_instance;
  later.served_last.memory.cluster = kOther;
  EXPECT_NE(judge_start(later).value().code, refusal.code);

  StartFacts beside{.backend = Backend::kMysql, .found = StoreFound::kNothing};
  beside.database.has_kine_table = true;
  const std::string beside_kine = judge_start(beside).value().code;
  beside.has_native_writes = true;
  EXPECT_NE(judge_start(beside).value().code, beside_kine);

  StartFacts behind{.found = StoreFound::kUsed, .behind_backup = model::MissingWrites()};
  const std::string code = judge_start(behind).value().code;
  ++behind.behind_backup->revision;
  EXPECT_NE(judge_start(behind).value().code, code);
}

}  // namespace
}  // namespace keelson::main
