// One connection by libpq. Answers come in the binary format, so that no setting of a role changes
// what they look like, and failures in the words of the server, also of one that ended the
// connection while nobody asked it anything.
#pragma once

#include <libpq-fe.h>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/clock.h"
#include "backends/sql/driver/session.h"
#include "backends/sql/driver/sockets.h"
#include "backends/sql/driver/untested_engine.h"

namespace keelson::postgres {

// One thread at a time. After kConnectionLost it is only destroyed.
//
// A statement may take as long as the server works on it. It fails with kConnectionLost if no byte
// has moved for a while and the server, asked over another connection, is not running it.
class Connection {
 public:
  // REQUIRES: `conninfo` names one server. Fails with kConnectionLost.
  // `sockets` may break the connection from another thread.
  static absl::Status open(const std::string& conninfo, std::shared_ptr<sql::Sockets> sockets,
                           std::unique_ptr<Connection>& out);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // One or more statements whose answers nobody needs, in one round trip.
  absl::Status command(const std::string& text);
  // One statement. REQUIRES: no parameter is NULL.
  absl::Status query(const std::string& text, sql::Params params, sql::RowFn row);
  absl::Status prepare(const std::string& name, const std::string& text);
  absl::Status query_prepared(const std::string& name, sql::Params params, sql::RowFn row);
  int64_t affected_rows() const { return affected_rows_; }  // of the last statement
  // Also in one that failed.
  bool in_transaction() const { return PQtransactionStatus(handle_.get()) != PQTRANS_IDLE; }
  // Of a transaction: a statement did, and nothing but its end is taken.
  bool has_failed() const { return PQtransactionStatus(handle_.get()) == PQTRANS_INERROR; }

  // Waits for a notification, at most so long, and gives the payloads of all that are there. Now
  // and then it also checks that the server still responds, which can take longer.
  absl::Status wait_notified(base::Duration at_most, std::vector<std::string>& payloads);

  // The process that the server named at the start; a pooler makes one up.
  int server_process() const { return PQbackendPID(handle_.get()); }
  // By the version that the server named at the start.
  const std::optional<sql::UntestedEngine>& untested_engine() const { return untested_engine_; }
  // Says that a pooler is in between, so that any process of this role may run the statements.
  void set_pooled() { pooled_ = true; }

  // For libpqxx. The borrower must not close or reset it.
  PGconn* handle() const { return handle_.get(); }
  bool is_open() const { return PQstatus(handle_.get()) == CONNECTION_OK; }
  // kConnectionLost with the cause, including the server's last message.
  absl::Status lost() const;

 private:
  struct End {
    void operator()(PGconn* handle) const { PQfinish(handle); }
  };
  Connection(std::string conninfo, std::shared_ptr<sql::Sockets> sockets)
      : conninfo_(std::move(conninfo)), sockets_(std::move(sockets)) {}
  static void hear(void* self, const PGresult* notice);
  // `sent` is the result of a PQsend function.
  absl::Status receive(int sent, sql::RowFn row);
  // Returns once PQgetResult() would not block.
  void await_result();
  // False if that cannot be found out.
  bool server_lacks_statement() const;

  const std::string conninfo_;
  const std::shared_ptr<sql::Sockets> sockets_;
  int socket_ = -1;  // its handle in sockets_
  int64_t affected_rows_ = 0;
  std::unique_ptr<PGconn, End> handle_;
  std::string last_words_;  // of a server that ends the session
  std::optional<sql::UntestedEngine> untested_engine_;
  bool pooled_ = false;
  bool is_probe_ = false;  // of server_lacks_statement(), so any silence counts as a loss
  bool abandoned_ = false;
  base::Duration idle_{0};  // in wait_notified(), since the last check
};

}  // namespace keelson::postgres
