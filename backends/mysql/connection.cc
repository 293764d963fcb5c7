#include "backends/mysql/connection.h"

#include <mysql.h>

#include <charconv>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/check.h"
#include "api/base/mutex.h"
#include "api/base/status.h"
#include "backends/mysql/greeting.h"
#include "backends/mysql/server_error.h"
#include "backends/sql/driver/untested_engine.h"

namespace keelson::mysql {

namespace {

using Tls = base::MysqlDsn::Tls;

constexpr unsigned kUnknownDatabase = 1049;
// Within a response. Lock waits are shorter (mysql_session.cc).
constexpr unsigned kIoTimeoutSeconds = 30;

class TextRow final : public sql::Row {
 public:
  TextRow(MYSQL_ROW columns, const unsigned long* sizes) : columns_(columns), sizes_(sizes) {}
  int64_t integer(int column) const override {
    const std::string_view digits = bytes(column);
    int64_t value = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), value);
    return value;
  }
  std::string_view bytes(int column) const override { return {columns_[column], sizes_[column]}; }
  std::string_view text(int column) const override { return bytes(column); }
  bool null(int column) const override { return columns_[column] == nullptr; }

 private:
  MYSQL_ROW columns_;
  const unsigned long* sizes_;
};

MYSQL* new_handle() {
  static std::once_flag initialized;
  std::call_once(initialized, [] { mysql_library_init(0, nullptr, nullptr); });
  MYSQL* handle = mysql_init(nullptr);
  KEELSON_CHECK(handle != nullptr, "there is memory for a connection");
  return handle;
}

void set_tls_options(MYSQL* handle, const base::MysqlDsn& dsn, Tls mode) {
  const auto enabled = static_cast<my_bool>(mode != Tls::kOff);
  const auto verified = static_cast<my_bool>(mode == Tls::kVerified);
  mysql_options(handle, MYSQL_OPT_SSL_ENFORCE, &enabled);
  mysql_options(handle, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verified);
  if (!dsn.ca_file.empty()) mysql_options(handle, MYSQL_OPT_SSL_CA, dsn.ca_file.c_str());
  if (dsn.cert_file.empty()) return;
  mysql_options(handle, MYSQL_OPT_SSL_CERT, dsn.cert_file.c_str());
  mysql_options(handle, MYSQL_OPT_SSL_KEY, dsn.key_file.c_str());
}

// Since version 3.4, the connector does not check a name at these two addresses, and checks the
// issuer only if it is given a CA. But a proxy there can lead to any machine.
bool would_skip_verification(const base::MysqlDsn& dsn, std::string_view host) {
  constexpr bool kConnectorTrustsLoopback = MARIADB_PACKAGE_VERSION_ID >= 30400;
  const bool is_loopback = host == "127.0.0.1" || host == "::1";
  const bool relies_on_system_roots = dsn.tls == Tls::kVerified && dsn.ca_file.empty();
  return kConnectorTrustsLoopback && is_loopback && relies_on_system_roots;
}

// The open connections of this process, as their servers and their IDs there.
class OwnConnections {
 public:
  using Key = std::pair<std::string, int64_t>;
  void add(const Key& key) {
    const base::Lock lock(mutex_);
    keys_.insert(key);
  }
  void remove(const Key& key) {
    const base::Lock lock(mutex_);
    keys_.extract(key);
  }
  bool contains(const Key& key) const {
    const base::Lock lock(mutex_);
    return keys_.contains(key);
  }

 private:
  mutable base::Mutex mutex_;
  std::multiset<Key> keys_ ABSL_GUARDED_BY(mutex_);  // a restarted server repeats IDs
};

OwnConnections& own_connections() {
  static auto* const connections = new OwnConnections;
  return *connections;
}

}  // namespace

Connection::Connection(Address address) : address_(std::move(address)), handle_(new_handle()) {}

Connection::~Connection() {
  mysql_close(handle_);
  own_connections().remove({server_, id_});
  if (socket_ >= 0) address_.sockets->remove(socket_);
}

absl::StatusOr<std::unique_ptr<Connection>> Connection::open(const Address& address) {
  std::unique_ptr<Connection> connection(new Connection(address));
  KEELSON_RETURN_IF_ERROR(connection->connect());
  // A server may ignore the handshake's character set, and init_connect may change it.
  constexpr std::string_view kStatements =
      "SET NAMES binary; "
      "SELECT CONNECTION_ID(), @@max_allowed_packet, CONCAT_WS(' ', @@hostname, @@port)";
  const auto note = [&](const sql::Row& row) {
    connection->id_ = row.integer(0);
    connection->max_packet_bytes_ = static_cast<size_t>(row.integer(1));
    connection->server_ = row.text(2);
    own_connections().add({connection->server_, connection->id_});
  };
  KEELSON_RETURN_IF_ERROR(connection->query(kStatements, note).status());
  return connection;
}

bool Connection::is_of_this_process(int64_t id) const {
  return own_connections().contains({server_, id});
}

absl::Status Connection::connect() {
  const auto& [dsn, server, sockets] = address_;
  const auto closing = [] {
    return sql::error(sql::kConnectionLost, "the connections are being closed");
  };
  if (sockets->closed()) return closing();
  if (would_skip_verification(dsn, server.host)) {
    return sql::error(sql::kConnectionLost,
                      "a certificate at this address can be verified only with a CA; write "
                      "localhost as the host, or set tls-ca or --backend-ca-file");
  }
  const bool local = server.port == 0;
  const unsigned protocol = local ? MYSQL_PROTOCOL_SOCKET : MYSQL_PROTOCOL_TCP, off = 0;
  const auto seconds =
      static_cast<unsigned>(std::chrono::ceil<std::chrono::seconds>(dsn.connect_timeout).count());
  mysql_options(handle_, MYSQL_OPT_PROTOCOL, &protocol);
  mysql_options(handle_, MYSQL_OPT_CONNECT_TIMEOUT, &seconds);
  mysql_options(handle_, MYSQL_OPT_READ_TIMEOUT, &kIoTimeoutSeconds);
  mysql_options(handle_, MYSQL_OPT_WRITE_TIMEOUT, &kIoTimeoutSeconds);
  mysql_options(handle_, MYSQL_OPT_LOCAL_INFILE, &off);
  mysql_options(handle_, MYSQL_SET_CHARSET_NAME, "binary");
  set_tls_options(handle_, dsn, local && dsn.tls == Tls::kPreferred ? Tls::kOff : dsn.tls);
  bool lacks_required_tls = false;
  std::optional<GreetingWatcher> watcher;
  if (!local) {
    watcher.emplace(handle_, [this, &lacks_required_tls] {
      // Only if it is to verify the server does the connector refuse before the login.
      lacks_required_tls = address_.dsn.tls >= Tls::kUnverified;
      set_tls_options(handle_, address_.dsn, lacks_required_tls ? Tls::kVerified : Tls::kOff);
    });
  }
  if (mysql_real_connect(handle_, local ? nullptr : server.host.c_str(), dsn.user.c_str(),
                         dsn.password.c_str(),
                         dsn.database.empty() ? nullptr : dsn.database.c_str(), server.port,
                         local ? server.host.c_str() : nullptr,
                         CLIENT_MULTI_STATEMENTS | CLIENT_FOUND_ROWS) == nullptr) {
    const unsigned number = mysql_errno(handle_);
    const char* remedy =
        lacks_required_tls
            ? "; enable TLS on the database server, or allow plaintext with tls=false in the URL"
            : "";
    return sql::error(
        number == kUnknownDatabase ? absl::StatusCode::kNotFound : sql::kConnectionLost,
        absl::StrCat(mysql_error(handle_), " (error ", number, ")", remedy));
  }
  // Unless it verifies the server, the library falls back to plaintext.
  if (dsn.tls >= Tls::kUnverified && mysql_get_ssl_cipher(handle_) == nullptr)
    return sql::error(sql::kConnectionLost, "the server does not offer TLS");
  socket_ = sockets->add(mysql_get_socket(handle_));
  return socket_ >= 0 ? absl::OkStatus() : closing();
}

absl::Status Connection::last_error() const {
  const absl::Status error = statement_error(mysql_errno(handle_), mysql_error(handle_));
  const char* version = mysql_get_server_info(handle_);
  const auto engine = sql::find_untested_engine(version == nullptr ? "" : version);
  return engine ? engine->explain(error) : error;
}

// False if that cannot be found out.
bool Connection::server_lacks_statement() const {
  Connection probe(address_);
  probe.is_probe_ = true;
  bool running = false;
  const std::string statement = absl::StrCat(
      "SELECT 1 FROM information_schema.processlist WHERE command <> 'Sleep' AND id = ", id_);
  return probe.connect().ok() &&
         probe.query(statement, [&](const sql::Row&) { running = true; }).ok() && !running;
}

bool Connection::await_response() const {
  const int socket = mysql_get_socket(handle_);
  while (!sql::poll_socket(socket, false, sql::kProbeInterval)) {
    if (is_probe_ || server_lacks_statement())
      return sql::poll_socket(socket, false, sql::kResponseGrace);
  }
  return true;
}

absl::StatusOr<int64_t> Connection::query(std::string_view text, sql::RowFn row) {
  // The server would close the connection, at every retry.
  if (text.size() + 1 >= max_packet_bytes_) {
    return sql::error(sql::kRejected,
                      absl::StrCat("a statement has ", text.size(),
                                   " bytes; raise the server's max_allowed_packet, which is ",
                                   max_packet_bytes_));
  }
  // A rollback would otherwise wait just as long.
  if (abandoned_) return sql::error(sql::kConnectionLost, "the connection has been given up");
  if (mysql_send_query(handle_, text.data(), text.size()) != 0) return last_error();
  if (!await_response()) {
    abandoned_ = true;
    return sql::error(sql::kConnectionLost,
                      "no response, and the server is not running the statement; a proxy may have "
                      "dropped the connection");
  }
  if (mysql_read_query_result(handle_) != 0) return last_error();
  int64_t matched = 0;
  while (true) {
    if (mysql_field_count(handle_) == 0) {
      matched += static_cast<int64_t>(mysql_affected_rows(handle_));
    } else {
      const std::unique_ptr<MYSQL_RES, decltype(&mysql_free_result)> result(
          mysql_store_result(handle_), &mysql_free_result);
      if (result == nullptr) return last_error();
      while (MYSQL_ROW columns = mysql_fetch_row(result.get()))
        row(TextRow(columns, mysql_fetch_lengths(result.get())));
    }
    const int next = mysql_next_result(handle_);
    if (next > 0) return last_error();
    if (next < 0) return matched;
  }
}

absl::StatusOr<std::string> Connection::status_variable(std::string_view name) {
  std::string value;
  KEELSON_RETURN_IF_ERROR(query(absl::StrCat("SHOW GLOBAL STATUS LIKE '", std::string(name), "'"),
                                [&](const sql::Row& row) { value = row.text(1); })
                              .status());
  return value;
}

}  // namespace keelson::mysql
