// Whether PostgreSQL is set up as docs/operating/sql.md requires.
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/status.h"
#include "shim/diagnostics/doctor/checks.h"

namespace keelson::diagnostics {

namespace {

using enum Severity;
using postgres::ServerSettings;

constexpr int64_t kConnectionsPerInstance = 4;
constexpr int64_t kMinTimeoutMs = 10'000;  // as in postgres::kSuitable

struct HarmfulSetting {
  const char *name, *value;
  Severity severity;
  const char *effect, *advice;
};

constexpr HarmfulSetting kHarmfulSettings[] = {
    {"fsync", "off", kCritical, "a power failure can corrupt the database",
     "Run ALTER SYSTEM SET fsync = on, and reload PostgreSQL."},
    {"full_page_writes", "off", kWarning, "a power failure can leave torn pages",
     "Run ALTER SYSTEM SET full_page_writes = on, and reload PostgreSQL, unless its file system "
     "writes pages atomically, as ZFS does."},
    {"default_transaction_read_only", "on", kCritical, "writes fail",
     "Managed services set this when the disk is nearly full. Free space, then turn it off."},
    {"autovacuum", "off", kWarning, "Keelson's tables grow without bound",
     "Run ALTER SYSTEM SET autovacuum = on, and reload PostgreSQL."},
};

std::string setting(const ServerSettings& server, const std::string& name) {
  const auto found = server.values.find(name);
  return found == server.values.end() ? "" : found->second;
}

int64_t timeout_ms(const ServerSettings& server, const std::string& name) {
  int64_t value = 0;
  return absl::SimpleAtoi(setting(server, name), &value) ? value : 0;
}

// Keelson corrects these itself: once per session, or else in every transaction.
void check_overridden(const ServerSettings& server, bool stateless, Check& check) {
  std::vector<std::string> unsuitable;
  const auto note = [&](const std::string& name, const char* unit = "") {
    unsuitable.push_back(name + " = " + setting(server, name) + unit);
  };
  const std::string commit = setting(server, "synchronous_commit");
  if (commit == "off" || commit == "local") note("synchronous_commit");
  if (setting(server, "default_transaction_isolation") != "read committed")
    note("default_transaction_isolation");
  for (const char* name : {"statement_timeout", "lock_timeout", "transaction_timeout"}) {
    const int64_t timeout = timeout_ms(server, name);
    if (timeout > 0 && timeout < kMinTimeoutMs) note(name, "ms");
  }
  if (!unsuitable.empty()) {
    check.add(stateless ? kWarning : kInfo,
              "Keelson overrides " + absl::StrJoin(unsuitable, ", ") +
                  (stateless ? ", which costs two extra round trips per statement."
                             : " in its own sessions."),
              "Give Keelson's role PostgreSQL's defaults with ALTER ROLE ... SET.");
  }
  if (stateless && timeout_ms(server, "idle_session_timeout") > 0) {
    check.add(kWarning, "idle_session_timeout is set, so idle connections are closed.",
              "Run ALTER ROLE ... SET idle_session_timeout = 0 for Keelson's role.");
  }
}

}  // namespace

void check_connections(int64_t used, int64_t limit, const std::string& limit_name, Check& check) {
  if (limit < 0 || used + kConnectionsPerInstance <= limit) return;
  check.add(kWarning,
            absl::StrCat(used, " connections are in use, and ", limit_name, " allows ", limit,
                         ". Another instance needs ", kConnectionsPerInstance, "."),
            "Raise that limit, or close other connections, so that a rolling update can succeed.");
}

void check_other_primaries(const Facts& facts, Check& check) {
  if (facts.other_primaries == 0) return;
  check.add(kCritical, "Another database server also accepts writes to this store.",
            "The instance's log names it. Find out which server has the right data, and stop the "
            "other or make it a replica.");
}

void check_postgres(const Facts& facts, std::vector<Finding>& out) {
  if (!facts.postgres) return;
  Check check(out, "postgres");
  check_other_primaries(facts, check);
  if (!facts.postgres->ok()) {
    return check.add(
        facts.linearizable_read.ok() ? kWarning : kCritical,
        "A new connection to the database failed: " + base::error_text(facts.postgres->status()),
        "Check that the primary is running, is listed in --backend-url, and accepts "
        "the role's password and one more connection.");
  }
  const ServerSettings& server = **facts.postgres;
  for (const HarmfulSetting& each : kHarmfulSettings) {
    if (setting(server, each.name) != each.value) continue;
    check.add(each.severity, absl::StrCat(each.name, " is ", each.value, ", so ", each.effect, "."),
              each.advice);
  }
  if (server.standbys > 0 && setting(server, "synchronous_standby_names").empty()) {
    check.add(kInfo, "Replication is asynchronous, so a failover can lose acknowledged writes.",
              "If a standby may be promoted, set synchronous_standby_names.");
  }
  check_overridden(server, server.pooled || !facts.settings.session_state, check);
  check_connections(server.connections, server.max_connections, "max_connections", check);
  check_connections(server.role_connections, server.max_role_connections,
                    "the role's CONNECTION LIMIT", check);
  check_connections(server.database_connections, server.max_database_connections,
                    "the database's CONNECTION LIMIT", check);
  if (check.has_findings()) return;
  check.ok(absl::StrCat("PostgreSQL ", setting(server, "server_version"), " commits durably; ",
                        server.connections, " of ", server.max_connections,
                        " connections are in use."));
}

}  // namespace keelson::diagnostics
