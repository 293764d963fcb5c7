// Whether MySQL or MariaDB is set up as docs/operating/sql.md requires.
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "shim/diagnostics/doctor/checks.h"

namespace keelson::diagnostics {

namespace {

void add_problems(const std::vector<mysql::SettingProblem>& problems, Check& check) {
  for (auto [summary, advice] : problems) {
    advice[0] = absl::ascii_toupper(static_cast<unsigned char>(advice[0]));
    check.add(Severity::kCritical, summary + ".", advice + ".");
  }
}

void check_replication(const mysql::ServerSettings& server, Check& check) {
  const auto is_on = [&](const char* suffix) {
    return server.text(absl::StrCat("rpl_semi_sync_master_", suffix)) == "ON" ||
           server.text(absl::StrCat("rpl_semi_sync_source_", suffix)) == "ON";
  };
  if (is_on("enabled") && !is_on("status")) {
    check.add(Severity::kWarning,
              "Semi-synchronous replication has fallen back to asynchronous, so a failover can "
              "lose acknowledged writes.",
              "Bring a replica back.");
  } else if (!is_on("enabled") && server.number("slaves_connected") > 0) {
    check.add(Severity::kInfo,
              "Replication is asynchronous, so a failover can lose acknowledged writes.",
              "If a replica may be promoted, enable semi-synchronous replication.");
  }
  const int64_t nodes = server.number("wsrep_cluster_size");
  if (server.text("wsrep_on") == "ON" && nodes < 3) {
    check.add(Severity::kWarning,
              absl::StrCat("The Galera cluster has ", nodes,
                           " of at least 3 nodes, so one more failure can stop it."),
              "Start the missing nodes.");
  }
}

}  // namespace

void check_mysql(const Facts& facts, std::vector<Finding>& out) {
  if (!facts.mysql) return;
  Check check(out, "mysql");
  check_other_primaries(facts, check);
  if (!facts.mysql->ok()) {
    return check.add(
        facts.linearizable_read.ok() ? Severity::kWarning : Severity::kCritical,
        "A new connection to the database failed: " + base::error_text(facts.mysql->status()),
        "Check that the primary is running, is listed in --backend-url, and accepts "
        "the user's password and one more connection.");
  }
  const mysql::ServerSettings& server = **facts.mysql;
  add_problems(mysql::durability_problems(server), check);
  add_problems(mysql::write_problems(server, facts.settings.max_request_bytes), check);
  check_replication(server, check);
  const int64_t used = server.number("threads_connected") - 1;
  check_connections(used, server.number("max_connections"), "max_connections", check);
  if (check.has_findings()) return;
  check.ok(absl::StrCat("Version ", server.text("version"), " commits durably; ", used, " of ",
                        server.number("max_connections"), " connections are in use."));
}

}  // namespace keelson::diagnostics
