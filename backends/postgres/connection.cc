#include "backends/postgres/connection.h"

#include <sys/socket.h>

#include <chrono>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "api/base/bytes.h"
#include "api/base/check.h"
#include "backends/postgres/binary.h"
#include "backends/postgres/failure.h"

namespace keelson::postgres {

namespace {

constexpr int kBinary = 1;
constexpr base::Duration kProbeTimeout = std::chrono::seconds(5);
// Counts the processes that may be running a statement which was sent kProbeInterval ago. $1 is the
// process, or 0 for any of this role. Without track_activities the state is "disabled".
constexpr char kRunningStatements[] =
    "SELECT count(*) FROM pg_catalog.pg_stat_activity WHERE usename = session_user "
    "AND CAST($1 AS BIGINT) IN (0, pid) AND pid <> pg_catalog.pg_backend_pid() "
    "AND coalesce(state NOT LIKE 'idle%', true) "
    "AND (pid = CAST($1 AS BIGINT) OR coalesce(query_start < now() - interval '1 s', true))";

class RowOf final : public sql::Row {
 public:
  RowOf(const PGresult* result, int row) : result_(result), row_(row) {}
  int64_t integer(int column) const override { return to_integer(bytes(column)); }
  std::string_view bytes(int column) const override {
    return {PQgetvalue(result_, row_, column),
            static_cast<size_t>(PQgetlength(result_, row_, column))};
  }
  std::string_view text(int column) const override { return bytes(column); }
  bool null(int column) const override { return PQgetisnull(result_, row_, column) != 0; }

 private:
  const PGresult* result_;
  const int row_;
};

// CockroachDB has a parameter of its own, and only PostgreSQL's number in server_version.
std::string_view version_text(const PGconn* handle) {
  for (const char* parameter : {"crdb_version", "server_version"}) {
    if (const char* value = PQparameterStatus(handle, parameter)) return value;
  }
  return "";
}

}  // namespace

absl::Status Connection::open(const std::string& conninfo, std::shared_ptr<sql::Sockets> sockets,
                              std::unique_ptr<Connection>& out) {
  absl::Status closing{sql::kConnectionLost, "the connections are being closed"};
  // Before it is made, too: libpq waits for connect_timeout where nobody answers.
  if (sockets->closed()) return closing;
  std::unique_ptr<Connection> connection(new Connection(conninfo, std::move(sockets)));
  connection->handle_.reset(PQconnectdb(conninfo.c_str()));
  PGconn* handle = connection->handle_.get();
  if (PQstatus(handle) != CONNECTION_OK || PQsetnonblocking(handle, 1) != 0)
    return connection->lost();
  connection->untested_engine_ = sql::find_untested_engine(version_text(handle));
  PQsetNoticeReceiver(handle, &Connection::hear, connection.get());
  connection->socket_ = connection->sockets_->add(PQsocket(handle));
  if (connection->socket_ < 0) return closing;
  out = std::move(connection);
  return {};
}

Connection::~Connection() {
  handle_.reset();
  if (socket_ >= 0) sockets_->remove(socket_);
}

// What ends a session that is idle comes as a notice. libpq would write it to the standard error.
void Connection::hear(void* self, const PGresult* notice) {
  const char* severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
  if (severity == nullptr || std::string_view(severity) != "FATAL") return;
  static_cast<Connection*>(self)->last_words_ = one_line(PQresultErrorMessage(notice));
}

absl::Status Connection::lost() const {
  if (abandoned_) {
    return {sql::kConnectionLost,
            "no response, and the server is not running the statement; a proxy may have dropped "
            "the connection"};
  }
  std::string text = one_line(PQerrorMessage(handle_.get()));
  if (absl::StrContains(text, "GSSAPI authentication not supported")) {  // as in the static server
    text += "; this keelson has no Kerberos: use another login method, the package or the image";
  }
  if (absl::StrContains(text, "server does not support SSL")) {
    text +=
        "; enable TLS on the database server, or allow plaintext with sslmode=disable in the URL";
  }
  if (!last_words_.empty()) text = text.empty() ? last_words_ : last_words_ + "; " + text;
  return {sql::kConnectionLost, text.empty() ? "the connection is broken" : text};
}

bool Connection::server_lacks_statement() const {
  std::unique_ptr<Connection> probe;
  if (!open(conninfo_, sockets_, probe).ok()) return false;
  probe->is_probe_ = true;
  bool lacks = false;
  const sql::Param process = int64_t{pooled_ ? 0 : server_process()};
  const absl::Status error = probe->query(
      kRunningStatements, {&process, 1}, [&](const sql::Row& row) { lacks = row.integer(0) == 0; });
  return error.ok() && lacks;
}

void Connection::await_result() {
  PGconn* handle = handle_.get();
  for (;;) {
    const int unsent = PQflush(handle);
    if (unsent <= 0 && PQisBusy(handle) == 0) return;
    const bool sending = unsent > 0;
    const bool ready = sql::poll_socket(PQsocket(handle), sending,
                                        is_probe_ ? kProbeTimeout : sql::kProbeInterval);
    if (!ready &&
        (is_probe_ || (server_lacks_statement() &&
                       !sql::poll_socket(PQsocket(handle), sending, sql::kResponseGrace)))) {
      abandoned_ = true;
      shutdown(PQsocket(handle), SHUT_RDWR);  // libpq then reports a broken connection
    }
    if (PQconsumeInput(handle) == 0) return;
  }
}

absl::Status Connection::receive(int sent, sql::RowFn row) {
  if (sent == 0) return lost();
  // As in PQexec(), the last result counts.
  std::unique_ptr<PGresult, decltype(&PQclear)> result(nullptr, &PQclear);
  do {
    await_result();
    PGresult* next = PQgetResult(handle_.get());
    if (next == nullptr) break;
    result.reset(next);
  } while (is_open());
  const PGresult* answer = result.get();
  const ExecStatusType status = PQresultStatus(answer);
  if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK) {
    for (int i = 0; i < PQntuples(answer); ++i) row(RowOf(answer, i));
    if (!absl::SimpleAtoi(PQcmdTuples(result.get()), &affected_rows_)) affected_rows_ = 0;
    return {};
  }
  const char* sqlstate = PQresultErrorField(answer, PG_DIAG_SQLSTATE);
  const absl::StatusCode failure = failure_of(sqlstate == nullptr ? "" : sqlstate);
  const std::string text = one_line(PQresultErrorMessage(answer));
  if (PQstatus(handle_.get()) != CONNECTION_OK || failure == sql::kConnectionLost) {
    return text.empty() || sqlstate == nullptr ? lost() : absl::Status{sql::kConnectionLost, text};
  }
  const absl::Status error(failure, text);
  return untested_engine_ ? untested_engine_->explain(error) : error;
}

absl::Status Connection::command(const std::string& text) {
  return receive(PQsendQuery(handle_.get(), text.c_str()), sql::ignore_row);
}

absl::Status Connection::query(const std::string& text, sql::Params params, sql::RowFn row) {
  const BinaryParams in(params);
  return receive(PQsendQueryParams(handle_.get(), text.c_str(), in.count(), nullptr, in.values(),
                                   in.lengths(), in.formats(), kBinary),
                 row);
}

absl::Status Connection::prepare(const std::string& name, const std::string& text) {
  return receive(PQsendPrepare(handle_.get(), name.c_str(), text.c_str(), 0, nullptr),
                 sql::ignore_row);
}

absl::Status Connection::query_prepared(const std::string& name, sql::Params params,
                                        sql::RowFn row) {
  const BinaryParams in(params);
  return receive(PQsendQueryPrepared(handle_.get(), name.c_str(), in.count(), in.values(),
                                     in.lengths(), in.formats(), kBinary),
                 row);
}

absl::Status Connection::wait_notified(base::Duration at_most, std::vector<std::string>& payloads) {
  auto collect = [&] {
    if (PQconsumeInput(handle_.get()) == 0) return false;
    while (PGnotify* notify = PQnotifies(handle_.get())) {
      payloads.emplace_back(notify->extra);
      PQfreemem(notify);
    }
    return true;
  };
  if (!collect()) return lost();
  if (!payloads.empty()) return {};
  if (sql::poll_socket(PQsocket(handle_.get()), false, at_most))
    return collect() ? absl::Status() : lost();
  // A dropped connection looks like one without notifications.
  idle_ += at_most;
  if (idle_ < sql::kProbeInterval) return {};
  idle_ = {};
  return command("SELECT 1");
}

}  // namespace keelson::postgres
