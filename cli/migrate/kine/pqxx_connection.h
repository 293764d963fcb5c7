// A libpqxx connection on top of a postgres::Connection, so that libpqxx shares the log's
// connection setup: timeouts, the search for the primary, and notice handling. It also hides the
// differences between libpqxx 6 (Debian 12) and 7 (Debian 13).
// See docs/decisions/0010-libpq-and-libpqxx.md.
#pragma once

#include <cstdint>
#include <memory>
#include <pqxx/connection>
#include <pqxx/result>
#include <pqxx/transaction>
#include <pqxx/version>
#include <span>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "backends/postgres/connection.h"

namespace keelson::migrate {

// Not thread-safe. Never reconnects. Must outlive its transactions and results.
class PqxxConnection {
 public:
#if PQXX_VERSION_MAJOR >= 7
  using Native = pqxx::connection;
#else
  using Native = pqxx::connection_base;
#endif

  explicit PqxxConnection(std::unique_ptr<postgres::Connection> connection);
  ~PqxxConnection();

  // REQUIRES: called once, before any other use.
  absl::Status attach();
  // To start a transaction on, inside run().
  Native& native();
  // Runs `calls` and converts an exception to an error; kUnavailable if the connection was lost.
  absl::Status run(absl::FunctionRef<void()> calls);

 private:
  class Borrower;

  const std::unique_ptr<postgres::Connection> connection_;
  std::unique_ptr<Borrower> borrower_;
};

// Run one statement with integer or with binary parameters. They throw, so call them inside run().
pqxx::result exec_with(pqxx::transaction_base& scope, const std::string& statement,
                       std::span<const int64_t> integers);
pqxx::result exec_with(pqxx::transaction_base& scope, const std::string& statement,
                       std::span<const std::string> binaries);

}  // namespace keelson::migrate
