// The doctor's rules at their thresholds, on invented facts.
#include "shim/diagnostics/doctor/checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "api/base/file.h"
#include "api/base/metrics.h"
#include "tests/support/manual_clock.h"

namespace keelson::diagnostics {
namespace {

using namespace std::chrono_literals;
using enum Severity;

constexpr int64_t kDay = 86400, kNow = 20'000 * kDay, kGiB = int64_t{1} << 30;

// A leader of three on which every check passes.
Facts healthy_member() {
  Facts facts;
  facts.settings = {
      .name = "m1", .backend = base::Backend::kNative, .memory_limit_bytes = 100 * kGiB};
  facts.now_seconds = kNow;
  facts.status.revision = facts.status.compact_revision = 100;
  facts.self = facts.status.leader = MemberId(1);
  for (uint64_t id = 1; id <= 3; ++id) {
    facts.members.push_back({MemberId(id), "m" + std::to_string(id), {"http://peer"}, {}});
    if (id > 1)
      facts.peers.push_back({facts.members.back(), true, PeerProbe{1ms, 0ms, "3.7.4"}, 0});
  }
  facts.disks.push_back({"/data", true, 10 * kGiB});
  const int64_t expiry = kNow + 100 * kDay;
  facts.certificates.push_back({{"server", "a.pem"}, Validity{"CN=a", 0, expiry, expiry}});
  facts.backups.enabled = true;
  facts.backups.timeline = "t";
  facts.backups.full.push_back({"a", 1, kNow * 1000, 1});
  facts.backups.archive_interval = 5s;
  return facts;
}

class Doctor : public testing::Test {
 protected:
  // Expects that `check` alone has something to say, and resets the facts.
  void expect(const std::string& check, Severity severity, const std::string& text) {
    DoctorReport report = diagnose(std::exchange(facts, healthy_member()));
    std::erase_if(report.findings, [&](const Finding& each) {
      EXPECT_EQ(each.advice.empty(), each.severity == kOk) << each.summary;
      return each.severity == kOk && (severity != kOk || each.check != check);
    });
    const std::string json = nlohmann::json(report).dump();
    EXPECT_EQ(report.severity(), severity) << json;
    EXPECT_THAT(report.findings, testing::Each(testing::Field(&Finding::check, check))) << json;
    EXPECT_THAT(json, testing::HasSubstr(text));
    EXPECT_EQ(nlohmann::json(parse_doctor_report(json).value()).dump(), json);
  }

  postgres::ServerSettings& use_postgres() {
    facts.settings.backend = base::Backend::kPostgres;
    facts.peers.clear();
    facts.postgres = postgres::ServerSettings();
    (*facts.postgres)->values = {{"default_transaction_isolation", "read committed"}};
    return **facts.postgres;
  }

  std::map<std::string, std::string>& use_mysql() {
    facts.settings.backend = base::Backend::kMysql;
    facts.peers.clear();
    facts.mysql = mysql::ServerSettings{{{"innodb_flush_log_at_trx_commit", "1"},
                                         {"max_allowed_packet", "1073741824"},
                                         {"max_connections", "100"},
                                         {"threads_connected", "5"}}};
    return (*facts.mysql)->values;
  }

  Facts facts = healthy_member();
};

TEST_F(Doctor, JudgesMysql) {
  use_mysql();
  expect("mysql", kOk, "4 of 100 connections");
  use_mysql()["innodb_flush_log_at_trx_commit"] = "2";
  expect("mysql", kCritical, "Set innodb_flush_log_at_trx_commit=1 on the database server.");
  use_mysql()["slaves_connected"] = "1";
  expect("mysql", kInfo, "Replication is asynchronous");
  use_mysql()["rpl_semi_sync_source_enabled"] = "ON";
  expect("mysql", kWarning, "has fallen back to asynchronous");
  use_mysql().insert({{"rpl_semi_sync_master_enabled", "ON"},
                      {"rpl_semi_sync_master_status", "ON"},
                      {"slaves_connected", "1"}});
  expect("mysql", kOk, "commits durably");
  use_mysql().insert({{"wsrep_on", "ON"}, {"wsrep_cluster_size", "2"}});
  expect("mysql", kWarning, "has 2 of at least 3 nodes");
  use_mysql();
  facts.mysql = absl::UnavailableError("too many connections");
  expect("mysql", kWarning, "A new connection to the database failed: too many connections");
}

TEST_F(Doctor, JudgesAvailability) {
  expect("availability", kOk, "The leader is m1 (1)");
  facts.status.leader = MemberId();
  expect("availability", kCritical, "no leader");
  facts.linearizable_read = absl::UnavailableError("timed out");
  expect("availability", kCritical, "timed out");
  facts.status.stuck = true;
  expect("availability", kCritical, "not being committed or applied");
  facts.status.committed = Index(6000);
  expect("availability", kWarning, "6000 entries");
  facts.status.alarms.push_back({MemberId(2), model::AlarmType::kCorrupt});
  expect("alarms", kCritical, "CORRUPT is raised for m2");
}

TEST_F(Doctor, CountsOnlyWorkingDisksTowardsTheQuorum) {
  facts.peers[0].disk_blocked = true;
  expect("quorum", kWarning, "leaves 2 to accept writes");
  facts.peers[0].disk_blocked = facts.disk_stalled = true;
  const Finding quorum = diagnose(facts).findings[1];
  EXPECT_EQ(quorum.severity, kCritical);
  EXPECT_THAT(quorum.summary, testing::HasSubstr("leaves 1 to accept writes"));
}

TEST_F(Doctor, CountsOnlyVotersTowardsTheQuorum) {
  const auto quorum = [&] { return diagnose(facts).findings[1]; };
  EXPECT_THAT(quorum().summary, testing::HasSubstr("tolerates 1 failure."));
  facts.peers[0].connected = false;
  EXPECT_EQ(quorum().severity, kWarning);
  facts.peers[1].member.is_learner = true;
  EXPECT_EQ(quorum().severity, kCritical);
  facts.peers[0].connected = true;
  EXPECT_EQ(quorum().severity, kWarning) << "two voters";
  facts.peers.clear();
  EXPECT_EQ(quorum().severity, kInfo);
}

TEST_F(Doctor, JudgesHashes) {
  using cluster::Agreement;
  facts.comparisons = {{facts.members[1], {Agreement::kSame}},
                       {facts.members[2], {Agreement::kSame}}};
  facts.differing_peers = 1;  // from before a repair
  expect("hashes", kOk, "matches that of 2 peers");
  facts.comparisons = {{facts.members[1], {Agreement::kUnknown}}};
  expect("hashes", kInfo, "could not be compared with that of m2");
  facts.comparisons = {{facts.members[2], {Agreement::kDifferent, "its hash is 7"}}};
  expect("hashes", kCritical, "m3 (3) has different data: its hash is 7");
  facts.differing_peers = 2;
  expect("hashes", kCritical, "differs from that of 2 peers");
}

TEST_F(Doctor, JudgesPeers) {
  facts.peers[0].probe->round_trip = 150ms;
  expect("peers", kWarning, "takes 150 ms");
  facts.peers[0].probe->clock_ahead = -5s;
  expect("peers", kWarning, "5 s behind");
  facts.peers[0].probe->clock_ahead = base::Duration::max();
  expect("peers", kWarning, "days ahead");
  facts.peers[0].probe->etcd_version = "3.6.1";
  expect("peers", kInfo, "3.6.1");
  facts.peers[0].lag = 1001;
  expect("peers", kWarning, "1001 entries behind");
  facts.members[1].name = "\x1b\xff";
  facts.peers[0].probe = absl::UnavailableError("certificate has expired");
  expect("peers", kWarning, R"(\\x1b\\xff (2) is connected, but a new connection fails)");
}

TEST_F(Doctor, JudgesSpace) {
  facts.memory_bytes = 79 * kGiB;
  expect("memory", kOk, "79%");
  facts.memory_bytes = 80 * kGiB;
  expect("memory", kWarning, "80%");
  facts.settings.quota_bytes = 100;
  facts.status.db_size_in_use = 95;
  expect("quota", kCritical, "95%");
  facts.file_bytes = facts.status.db_size = facts.status.db_size_in_use = 20 * kGiB;
  expect("disk", kWarning, "Keep 33.5 GiB free");
  facts.file_bytes = facts.status.db_size = facts.status.db_size_in_use = 20 * kGiB;
  expect("disk", kWarning, "snapshot would not fit");
  facts.disks[0].free_bytes = 24 * kGiB;
  facts.file_bytes = facts.status.db_size = 30 * kGiB;
  facts.status.db_size_in_use = 20 * kGiB;
  expect("disk", kOk, "takes 30.0 GiB, of which 20.0 GiB are in use");
  facts.disks[0].free_bytes = base::FileSystem::kUnlimitedBytes;
  expect("disk", kOk, "reports no size");
  facts.disks[0].free_bytes = kGiB / 8;
  expect("disk", kCritical, "128.0 MiB free");
  // The check of the quorum reports these too.
  const auto expect_disk = [&](const std::string& text) {
    const DoctorReport report = diagnose(std::exchange(facts, healthy_member()));
    const auto disk = std::ranges::find(report.findings, std::string("disk"), &Finding::check);
    ASSERT_NE(disk, report.findings.end());
    EXPECT_EQ(disk->severity, kCritical);
    EXPECT_THAT(disk->summary, testing::HasSubstr(text));
  };
  facts.disk_stalled = true;
  expect_disk("has stalled");
  facts.disk_full = true;
  expect_disk("is full");
}

TEST_F(Doctor, JudgesCompaction) {
  const auto history = [&](Revision revision, Revision compacted) {
    facts.status.revision = revision;
    facts.status.compact_revision = compacted;
  };
  history(10'000, -1);
  expect("compaction", kInfo, "never been compacted");
  history(10'001, -1);
  expect("compaction", kWarning, "keeps 10001 revisions");
  history(50'001, -1);
  facts.status.keys = 50'000;
  facts.status.db_size_in_use = kGiB;
  expect("compaction", kInfo, "never been compacted");
  history(100, -1);
  facts.status.db_size_in_use = kGiB;
  expect("compaction", kWarning, "--auto-compaction-retention");
  history(50'000, -1);
  facts.settings.compaction_period = 8h;
  expect("compaction", kOk, "retains 8 h");
  history(50'000, -1);
  facts.settings.compaction_revisions = base::Duration(1h).count();
  expect("compaction", kWarning, "never been compacted");
  history(50'000, 7);
  facts.since_compaction = 24h;
  expect("compaction", kOk, "last compacted at revision 7");
  history(50'000, 7);
  facts.since_compaction = 25h;
  expect("compaction", kWarning, "over 25 h ago");
  facts.since_compaction = 100h;
  expect("compaction", kOk, "keeps 0 revisions");
}

TEST_F(Doctor, JudgesWhatACertificateIsFor) {
  facts.certificates[0].validity->missing_hosts = {"a.example", "10.0.0.1"};
  expect("certificates", kWarning, "not valid for the advertised a.example, 10.0.0.1");
  facts.certificates[0].validity->lacks_server_usage = true;
  expect("certificates", kCritical, "serverAuth");
}

TEST_F(Doctor, JudgesOnlyRecentLatencies) {
  base::Registry registry;
  constexpr base::Vital kSyncs{base::Vital::kLogSyncLatency};
  base::Histogram& fsync =
      registry.histogram("f", "F.", base::Histogram::exponential(0.001, 2, 14), {}, kSyncs);
  tests::ManualClock clock;
  LatencyWindow window(registry, clock, kSyncs, 5min);
  window.sample();
  const auto observe = [&](double seconds, uint64_t times) {
    fsync.observe(seconds, times);
    facts.commits = window.recent();
  };
  observe(0.1, 4);
  expect("fsync", kOk, "4 WAL fsyncs");
  observe(0.1, 1);
  expect("fsync", kWarning, "the 99th percentile at most 128 ms");
  observe(100, 5);
  expect("fsync", kCritical, "over 8 s");
  for (int i = 0; i <= 10; ++i) {
    clock.advance(30s);
    window.sample();
  }
  observe(0.016, 20);
  expect("fsync", kOk, "20 WAL fsyncs in the last 5 min: the median took at most 16 ms");
  facts.settings.unsafe_no_fsync = true;
  expect("fsync", kCritical, "--unsafe-no-fsync");
}

TEST_F(Doctor, JudgesCertificatesByTheirLifetime) {
  const auto valid = [&](int64_t since, int64_t left, int64_t last = 0) {
    facts.certificates[0].validity = {"CN=a", kNow - since, kNow + left,
                                      kNow + std::max(left, last)};
  };
  valid(300 * kDay, 29 * kDay);
  expect("certificates", kWarning, "expires in 29 days");
  valid(300 * kDay, 6 * kDay);
  expect("certificates", kCritical, "expires in 6 days");
  valid(16 * 3600, 8 * 3600);
  expect("certificates", kOk, "expires in 8 h");
  valid(0, 2'900'000 * kDay);
  expect("certificates", kOk, "2900000 days");
  valid(-3600, kDay);
  expect("certificates", kCritical, "not valid before");
  valid(300 * kDay, -3600, 300 * kDay);
  expect("certificates", kCritical, "expired 60 min ago");
  valid(300 * kDay, -3600, 300 * kDay);
  facts.certificates[0].source.is_ca = true;
  expect("certificates", kWarning, "remove the old one");
}

TEST_F(Doctor, JudgesBackups) {
  facts.backups = {};
  expect("backups", kInfo, "--backup-url");
  facts.backups.missing_writes.push_back({"earlier", 202, kNow * 1000, "restore it", "dismiss it"});
  expect("backups", kCritical, "`restore it`");
  facts.backups.error = "access denied";
  expect("backups", kWarning, "access denied");
  facts.backups.archive_lag = 5min;
  expect("backups", kWarning, "in the last 5 min");
  facts.backups.overdue = 25h;
  expect("backups", kCritical, "due for 25 h");
  facts.backups.full.clear();
  expect("backups", kWarning, "no verified full backup");
  // After a restart, the destination may well have backups that this member could not list.
  facts.backups.full.clear();
  facts.backups.timeline.clear();
  expect("backups", kWarning, "has not been read yet");
}

TEST_F(Doctor, JudgesEncryption) {
  facts.encryption.kms_failing = true;
  expect("encryption", kCritical, "KMS plugin");
  facts.encryption.config_rejected = true;
  expect("encryption", kCritical, "rejected");
  facts.encryption.warning = "another instance lacks the key";
  expect("encryption", kWarning, "another instance");
  facts.encryption.reencryption_pending = true;
  expect("encryption", kInfo, "re-encrypted");
}

TEST_F(Doctor, JudgesPostgres) {
  use_postgres().values["synchronous_commit"] = "off";
  expect("postgres", kInfo, "overrides synchronous_commit = off");
  use_postgres().values["statement_timeout"] = "500";
  facts.settings.session_state = false;
  expect("postgres", kWarning, "statement_timeout = 500ms, which costs");
  use_postgres().values["autovacuum"] = "off";
  expect("postgres", kWarning, "autovacuum is off");
  use_postgres().standbys = 1;
  expect("postgres", kInfo, "asynchronous");
  use_postgres().max_connections = 3;
  expect("postgres", kWarning, "max_connections allows 3");
}

}  // namespace
}  // namespace keelson::diagnostics
