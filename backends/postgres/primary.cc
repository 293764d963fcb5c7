#include "backends/postgres/primary.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/postgres/settings.h"

namespace keelson::postgres {

namespace {

constexpr char kStartedAt[] =
    "SELECT CAST(date_part('epoch', pg_postmaster_start_time()) * 1000000 AS BIGINT)";

absl::Status ask(Connection& connection, ServerFacts& out) {
  const std::string text = absl::StrCat(kStartedAt, ", pg_is_in_recovery(), pg_backend_pid(), ",
                                        "current_setting('default_transaction_read_only') = 'on', ",
                                        std::string(kSuitable));
  KEELSON_RETURN_IF_ERROR(connection.query(text, {}, [&](const sql::Row& row) {
    out.started_at = row.integer(0);
    out.recovering = row.integer(1) != 0;
    out.pooled = row.integer(2) != connection.server_process();
    out.read_only = row.integer(3) != 0;
    out.suitable = row.integer(4) != 0;
  }));
  // Proxies keep a query on the primary if it has a volatile function, as only the first one does.
  bool same = false;
  KEELSON_RETURN_IF_ERROR(connection.query(
      kStartedAt, {}, [&](const sql::Row& row) { same = row.integer(0) == out.started_at; }));
  if (same) return absl::OkStatus();
  return sql::error(
      sql::kRejected,
      "a proxy sends some statements to a standby: turn its load balancing off, in "
      "Pgpool-II with load_balance_mode, or connect to the database servers directly");
}

}  // namespace

Primary::Primary(const std::string& url) : url_(url), conninfo_(make_conninfo(url)) {
  if (conninfo_.ok()) servers_ = find_servers(*conninfo_);
  if (servers_.empty()) servers_.push_back({"", conninfo_.value_or("")});
}

std::vector<std::string> Primary::names() const {
  std::vector<std::string> out;
  if (servers_.size() == 1) return out;
  for (const ServerInfo& server : servers_) out.push_back(server.name);
  return out;
}

const ServerInfo& Primary::server_named(const std::string& name) const {
  const auto found = std::ranges::find(servers_, name, &ServerInfo::name);
  KEELSON_CHECK(found != servers_.end(), "the name is one of names()");
  return *found;
}

absl::Status Primary::contact(const std::string& name, const std::shared_ptr<sql::Sockets>& sockets,
                              std::unique_ptr<Connection>& out, ServerFacts& facts) const {
  if (!conninfo_.ok()) return sql::error(sql::kRejected, base::error_text(conninfo_.status()));
  facts = {};
  std::unique_ptr<Connection> connection;
  absl::Status status = Connection::open(server_named(name).conninfo, sockets, connection);
  if (status.ok()) status = ask(*connection, facts);
  if (!status.ok())
    return sql::error(status.code(), redact_connect_error(url_, base::error_text(status)));
  if (facts.pooled) connection->set_pooled();
  out = std::move(connection);
  return absl::OkStatus();
}

absl::Status Primary::connect(const std::shared_ptr<sql::Sockets>& sockets,
                              std::unique_ptr<Connection>& out, ServerFacts& facts) const {
  const ServerInfo* chosen = chosen_;
  absl::StatusCode code = sql::kConnectionLost;
  std::vector<std::string> reasons;
  for (const ServerInfo& server : servers_) {
    if (chosen != nullptr && &server != chosen) continue;
    absl::Status status = contact(server.name, sockets, out, facts);
    if (status.ok() && !facts.recovering) return status;
    out.reset();
    if (status.code() != sql::kConnectionLost) code = sql::kRejected;
    const char* space = server.name.empty() ? "" : " ";
    reasons.push_back(
        status.ok() ? absl::StrCat("the database server", space, server.name, ": ", kInRecovery)
                    : base::error_text(status));
  }
  return sql::error(code, absl::StrJoin(reasons, "; "));
}

}  // namespace keelson::postgres
