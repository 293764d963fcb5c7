// A libpqxx 6 connection on top of a postgres::Connection, so that libpqxx shares the log's
// connection setup: timeouts, the search for the primary, and notice handling.
// See docs/decisions/0010-libpq-and-libpqxx.md.
#pragma once

#include <memory>
#include <pqxx/connection_base>
#include <pqxx/connectionpolicy>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "backends/postgres/connection.h"

namespace keelson::migrate {

// Not thread-safe. Never reconnects. Must outlive its transactions and results.
class PqxxConnection final : public pqxx::connection_base {
 public:
  explicit PqxxConnection(std::unique_ptr<postgres::Connection> connection);
  ~PqxxConnection() { close(); }

  // REQUIRES: called once, before any other use.
  absl::Status attach();
  // Runs `calls` and converts an exception to an error; kUnavailable if the connection was lost.
  absl::Status run(absl::FunctionRef<void()> calls);

 private:
  // By default libpqxx replaces a broken connection silently, which would lose the snapshot and
  // the locks. This policy always returns the same handle, and lets libpqxx neither reset nor
  // close it.
  class BorrowedHandle final : public pqxx::connectionpolicy {
   public:
    explicit BorrowedHandle(handle borrowed) : connectionpolicy(""), handle_(borrowed) {}
    handle do_startconnect(handle) override { return handle_; }
    handle do_dropconnect(handle) noexcept override { return nullptr; }
    handle do_disconnect(handle) noexcept override { return nullptr; }

   private:
    handle handle_;
  };

  const std::unique_ptr<postgres::Connection> connection_;
  BorrowedHandle policy_;
};

}  // namespace keelson::migrate
