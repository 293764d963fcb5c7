#include "backends/postgres/primary.h"

#include <algorithm>

#include "api/base/status.h"
#include "backends/postgres/settings.h"

namespace keelson::postgres {

using sql::Failure;
using sql::SqlError;

namespace {

SqlError ask(Connection& connection, ServerFacts& out) {
  const std::string text = "SELECT pg_is_in_recovery(), pg_backend_pid(), ";
  return connection.query(text + std::string(kSuitable), {}, [&](const sql::Row& row) {
    out.recovering = row.integer(0) != 0;
    out.pooled = row.integer(1) != connection.server_process();
    out.suitable = row.integer(2) != 0;
  });
}

SqlError open(const std::string& conninfo, const std::shared_ptr<Lines>& lines,
              std::unique_ptr<Connection>& out, ServerFacts& facts) {
  facts = {};
  std::unique_ptr<Connection> connection;
  SqlError error = Connection::open(conninfo, lines, connection);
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

SqlError Primary::connect(const std::shared_ptr<Lines>& lines, std::unique_ptr<Connection>& out,
                          ServerFacts& facts) {
  if (!conninfo_.ok()) return {Failure::kRefused, base::error_text(conninfo_.status())};
  SqlError error = find(lines, out, facts);
  if (!error.ok()) error.text = redact_connect_error(url_, std::move(error.text));
  return error;
}

SqlError Primary::find(const std::shared_ptr<Lines>& lines, std::unique_ptr<Connection>& out,
                       ServerFacts& facts) {
  std::vector<ServerInfo> servers = known();
  SqlError refusal{Failure::kLost, ""};
  auto refuse = [&](const std::string& reason) {
    refusal.text.append(refusal.text.empty() ? "" : "; ").append(reason);
  };
  auto refuse_standby = [&](const std::string& name) {
    refusal.failure = Failure::kRefused;
    refuse("the database server " + name + " is in recovery and cannot be written to");
  };
  std::string asked;
  if (servers.empty()) {
    // The first one that answers, and the names of all.
    if (SqlError error = open(*conninfo_, lines, out, facts); !error.ok()) return error;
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
    const SqlError error = open(server.conninfo, lines, out, facts);
    if (error.ok() && !facts.recovering) {
      learn(servers, server.name);
      return {};
    }
    error.ok() ? refuse_standby(server.name) : refuse(error.text);
  }
  out.reset();
  return refusal;
}

}  // namespace keelson::postgres
