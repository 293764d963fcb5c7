#include "backends/postgres/primary.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/check.h"
#include "api/base/conninfo.h"
#include "api/base/socket_address.h"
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
  if (out.recovering) return absl::OkStatus();  // no instance uses it, whatever a proxy does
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

struct Attempt {
  base::SocketAddress address;
  absl::Status status;
  std::unique_ptr<Connection> connection;
  ServerFacts facts;
  Standbys standbys;

  bool is_primary() const { return status.ok() && !facts.recovering; }
  bool is_writable() const { return is_primary() && !facts.read_only; }
};

Attempt connect_and_ask(const std::string& conninfo, const std::shared_ptr<sql::Sockets>& sockets) {
  Attempt out;
  out.status = Connection::open(conninfo, sockets, out.connection);
  if (out.status.ok()) out.status = ask(*out.connection, out.facts);
  return out;
}

// A silent address of the other IP version is no sibling: most servers listen on only one.
std::string describe_unknown_sibling(const std::vector<Attempt>& attempts, const Attempt& chosen) {
  for (const Attempt& each : attempts) {
    if (!each.status.ok() && each.address.is_v4() == chosen.address.is_v4())
      return "the address " + each.address.host() + " of its host name does not answer";
    if (each.is_primary() && each.facts.started_at != chosen.facts.started_at)
      return "the address " + each.address.host() + " of its host name is read-only too";
  }
  return "";
}

Attempt connect_to_best_address(const ServerInfo& server, const std::string& preferred,
                                const std::shared_ptr<sql::Sockets>& sockets) {
  std::vector<base::SocketAddress> addresses;
  if (!server.host_name.empty())
    addresses = base::look_up_host(server.host_name).value_or(addresses);
  if (addresses.size() < 2) return connect_and_ask(server.conninfo, sockets);
  std::ranges::stable_partition(addresses,
                                [&](const auto& each) { return each.host() == preferred; });
  std::vector<Attempt> attempts;
  for (const base::SocketAddress& address : addresses) {
    std::string conninfo = server.conninfo;  // keeps `host`, for the certificate and the password
    base::append_setting(conninfo, "hostaddr", address.host());
    Attempt attempt = connect_and_ask(conninfo, sockets);
    attempt.address = address;
    if (attempt.is_writable()) return attempt;
    attempts.push_back(std::move(attempt));
  }
  const auto read_only = std::ranges::find_if(attempts, &Attempt::is_primary);
  if (read_only != attempts.end()) {
    read_only->facts.unknown_sibling = describe_unknown_sibling(attempts, *read_only);
    for (Attempt& each : attempts) {
      const bool is_standby = each.status.ok() && each.facts.recovering;
      if (is_standby) read_only->standbys.push_back(std::move(each.connection));
    }
    return std::move(*read_only);
  }
  absl::StatusCode code = sql::kConnectionLost;
  std::vector<std::string> reasons;
  for (Attempt& each : attempts) {
    if (each.status.ok()) return std::move(each);  // a standby
    if (each.status.code() != sql::kConnectionLost) code = each.status.code();
    reasons.push_back(base::error_text(each.status));
  }
  Attempt failed;
  failed.status = sql::error(
      code, absl::StrCat("host \"", server.host_name, "\": ", absl::StrJoin(reasons, "; ")));
  return failed;
}

}  // namespace

Primary::Primary(const std::string& url) : url_(url), conninfo_(make_conninfo(url)) {
  servers_ = conninfo_.ok() ? find_servers(*conninfo_) : std::vector<ServerInfo>(1);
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
                              std::unique_ptr<Connection>& out, ServerFacts& facts,
                              Standbys& standbys) const {
  if (!conninfo_.ok()) return sql::error(sql::kRejected, base::error_text(conninfo_.status()));
  base::Lock lock(mutex_);
  const std::string preferred = last_writable_;
  lock.unlock();
  Attempt attempt = connect_to_best_address(server_named(name), preferred, sockets);
  lock.lock();
  if (attempt.is_writable()) last_writable_ = attempt.address.host();
  const absl::Status& status = attempt.status;
  facts = attempt.facts;
  if (!status.ok())
    return sql::error(status.code(), redact_connect_error(url_, base::error_text(status)));
  if (facts.pooled) attempt.connection->set_pooled();
  out = std::move(attempt.connection);
  standbys = std::move(attempt.standbys);
  return absl::OkStatus();
}

absl::Status Primary::connect(const std::shared_ptr<sql::Sockets>& sockets,
                              std::unique_ptr<Connection>& out, ServerFacts& facts) const {
  const ServerInfo* chosen = chosen_;
  absl::StatusCode code = sql::kConnectionLost;
  std::vector<std::string> reasons;
  for (const ServerInfo& server : servers_) {
    if (chosen != nullptr && &server != chosen) continue;
    Standbys unused;
    absl::Status status = contact(server.name, sockets, out, facts, unused);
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
