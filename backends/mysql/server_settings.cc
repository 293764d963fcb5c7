#include "backends/mysql/server_settings.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/base/status.h"
#include "backends/mysql/connection.h"
#include "backends/sql/driver/untested_engine.h"
#include "backends/sql/tables/batch.h"

namespace keelson::mysql {

std::string ServerSettings::text(const std::string& name) const {
  const auto found = values.find(name);
  return found == values.end() ? "" : found->second;
}

int64_t ServerSettings::number(const std::string& name) const {
  int64_t value = 0;
  return absl::SimpleAtoi(text(name), &value) ? value : 0;
}

absl::StatusOr<ServerSettings> read_server_settings(Connection& connection) {
  constexpr std::string_view kStatements =
      "SHOW GLOBAL VARIABLES WHERE variable_name IN ('version', 'innodb_flush_log_at_trx_commit', "
      "'log_bin', 'sync_binlog', 'binlog_format', 'max_allowed_packet', 'max_connections', "
      "'wsrep_on', 'rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled', "
      "'group_replication_group_name', 'group_replication_single_primary_mode'); "
      "SHOW GLOBAL STATUS WHERE variable_name IN ('Threads_connected', 'Slaves_connected', "
      "'Rpl_semi_sync_master_status', 'Rpl_semi_sync_source_status', 'wsrep_cluster_size')";
  ServerSettings out;
  const auto add = [&](const sql::Row& row) {
    out.values.emplace(absl::AsciiStrToLower(std::string(row.text(0))), row.text(1));
  };
  KEELSON_RETURN_IF_ERROR(connection.query(kStatements, add).status());
  return out;
}

std::vector<SettingProblem> durability_problems(const ServerSettings& server) {
  constexpr char kEffect[] = ", so a power failure can lose acknowledged writes";
  std::vector<SettingProblem> out;
  // MariaDB's 3 also syncs the commit itself. With 1, recovery takes it from the binary log.
  const int64_t flush = server.number("innodb_flush_log_at_trx_commit");
  if (flush != 1 && flush != 3) {
    out.push_back({absl::StrCat("innodb_flush_log_at_trx_commit is ", flush, kEffect),
                   "set innodb_flush_log_at_trx_commit=1 on the database server"});
  }
  if (server.text("log_bin") == "ON" && server.number("sync_binlog") != 1 && flush != 3) {
    out.push_back({absl::StrCat("sync_binlog is ", server.number("sync_binlog"), kEffect),
                   "set sync_binlog=1 on the database server"});
  }
  return out;
}

std::vector<SettingProblem> unsupported_problems(const ServerSettings& server) {
  std::vector<SettingProblem> out;
  const std::string version = server.text("version");
  // The number of MySQL in its version text says nothing about it.
  if (const auto engine = sql::find_untested_engine(version))
    return {{engine->summary, engine->advice}};
  const bool mariadb = absl::StrContains(version, "MariaDB");
  const std::vector<std::string> parts = absl::StrSplit(version, '.');
  // Older ones lack SKIP LOCKED, which checkpoints need.
  const std::pair<int, int> oldest = mariadb ? std::pair(10, 6) : std::pair(8, 0);
  std::pair<int, int> release;
  if (parts.size() > 2 && absl::SimpleAtoi(parts[0], &release.first) &&
      absl::SimpleAtoi(parts[1], &release.second) && release < oldest) {
    const char* product = mariadb ? "MariaDB " : "MySQL ";
    out.push_back(
        {absl::StrCat(product, version.substr(0, version.find('-')), " is not supported"),
         absl::StrCat("upgrade the database server to ", product, oldest.first, ".", oldest.second,
                      " or later, or move the store with `keelson migrate`")});
  }
  if (server.is_in_group() && server.text("group_replication_single_primary_mode") == "OFF") {
    out.push_back(
        {"Group Replication in multi-primary mode is not supported, because its members "
         "serve stale reads",
         "run SELECT group_replication_switch_to_single_primary_mode() on a member"});
  }
  return out;
}

std::vector<SettingProblem> write_problems(const ServerSettings& server, size_t max_request_bytes) {
  constexpr size_t kMiB = size_t{1} << 20;
  std::vector<SettingProblem> out = unsupported_problems(server);
  // Base64 adds a third to a batch.
  const size_t needed_mib = (sql::kBatchBytes + max_request_bytes) * 4 / 3 / kMiB + 2;
  const int64_t packet = server.number("max_allowed_packet");
  if (packet < static_cast<int64_t>(needed_mib * kMiB)) {
    out.push_back(
        {absl::StrCat("max_allowed_packet is ", packet, ", so large writes would fail"),
         absl::StrCat("set max_allowed_packet=", needed_mib, "M or more on the database server")});
  }
  if (server.text("log_bin") == "ON" && server.text("binlog_format") == "STATEMENT") {
    out.push_back({"binlog_format is STATEMENT, which cannot log Keelson's transactions",
                   "set binlog_format=ROW on the database server"});
  }
  return out;
}

}  // namespace keelson::mysql
