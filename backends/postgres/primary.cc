#include "backends/postgres/primary.h"

#include <algorithm>

#include "api/base/status.h"
#include "backends/postgres/settings.h"

namespace keelson::postgres {

namespace {

absl::Status ask(Connection& connection, ServerFacts& out) {
  const std::string text = "SELECT pg_is_in_recovery(), pg_backend_pid(), ";
  return connection.query(text + std::string(kSuitable), {}, [&](const sql::Row& row) {
    out.recovering = row.integer(0) != 0;
    out.pooled = row.integer(1) != connection.server_process();
    out.suitable = row.integer(2) != 0;
  });
}

absl::Status open(const std::string& conninfo, const std::shared_ptr<sql::Sockets>& sockets,
                  std::unique_ptr<Connection>& out, ServerFacts& facts) {
  facts = {};
  std::unique_ptr<Connection> connection;
  absl::Status error = Connection::open(conninfo, sockets, connection);
  if (error.ok()) error = ask(*connection, facts);
  if (facts.pooled) connection->set_pooled();
  if (error.ok()) out = std::move(connection);
  return error;
}

}  // namespace

std::vector<ServerInfo> Primary::known() const {
  std::scoped_lock lock(mutex_);
  return servers_;
}

void Primary::learn(std::vector<ServerInfo> servers, const std::string& found) {
  std::stable_partition(servers.begin(), servers.end(),
                        [&](const ServerInfo& server) { return server.name == found; });
  std::scoped_lock lock(mutex_);
  servers_ = std::move(servers);
}

std::vector<std::string> Primary::names() const {
  std::vector<std::string> out;
  for (const ServerInfo& server : known()) out.push_back(server.name);
  return out;
}

absl::Status Primary::connect(const std::shared_ptr<sql::Sockets>& sockets,
                              std::unique_ptr<Connection>& out, ServerFacts& facts,
                              const sql::ConnectOptions& options) {
  if (!conninfo_.ok()) return sql::error(sql::kRejected, base::error_text(conninfo_.status()));
  const std::vector<ServerInfo> servers = known();
  const auto named = std::ranges::find(servers, options.server, &ServerInfo::name);
  absl::Status status = named == servers.end() ? find(sockets, out, facts)
                                               : open(named->conninfo, sockets, out, facts);
  if (status.ok() && facts.recovering && !options.allow_replica) status = sql::not_writable_error();
  if (status.ok()) return status;
  return sql::error(status.code(), redact_connect_error(url_, base::error_text(status)));
}

absl::Status Primary::find(const std::shared_ptr<sql::Sockets>& sockets,
                           std::unique_ptr<Connection>& out, ServerFacts& facts) {
  std::vector<ServerInfo> servers = known();
  absl::StatusCode code = sql::kConnectionLost;
  std::string reasons;
  auto refuse = [&](const std::string& reason) {
    reasons.append(reasons.empty() ? "" : "; ").append(reason);
  };
  auto refuse_standby = [&](const std::string& name) {
    code = sql::kRejected;
    refuse("the database server " + name + " is in recovery and cannot be written to");
  };
  std::string asked;
  if (servers.empty()) {
    // The first one that answers, and the names of all.
    if (absl::Status error = open(*conninfo_, sockets, out, facts); !error.ok()) return error;
    servers = out->servers();
    asked = out->server();
    if (!facts.recovering) {
      learn(std::move(servers), asked);
      return {};
    }
    refuse_standby(asked);
  }
  for (const ServerInfo& server : servers) {
    out.reset();
    if (server.name == asked) continue;
    const absl::Status error = open(server.conninfo, sockets, out, facts);
    if (error.ok() && !facts.recovering) {
      learn(servers, server.name);
      return {};
    }
    error.ok() ? refuse_standby(server.name) : refuse(base::error_text(error));
  }
  out.reset();
  return sql::error(code, reasons);
}

}  // namespace keelson::postgres
