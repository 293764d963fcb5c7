#include "backends/migrate/kine/pqxx_connection.h"

#include <exception>
#include <pqxx/except>
#include <utility>

#include "backends/postgres/failure.h"

namespace keelson::migrate {

// The base class only stores the reference to the policy.
PqxxConnection::PqxxConnection(std::unique_ptr<postgres::Connection> connection)
    : connection_base(policy_),
      connection_(std::move(connection)),
      policy_(connection_->handle()) {}

absl::Status PqxxConnection::attach() {
  return run([this] { init(); });
}

absl::Status PqxxConnection::run(absl::FunctionRef<void()> calls) {
  sql::SqlError error;
  try {
    calls();
    return absl::OkStatus();
  } catch (const pqxx::sql_error& exception) {
    error = {postgres::failure_of(exception.sqlstate()), exception.what()};
  } catch (const pqxx::broken_connection& exception) {
    error = {sql::Failure::kLost, exception.what()};
  } catch (const pqxx::in_doubt_error& exception) {
    error = {sql::Failure::kLost, exception.what()};
  } catch (const std::exception& exception) {
    error = {sql::Failure::kRefused, exception.what()};
  }
  // libpqxx does not report why a connection was lost.
  if (!connection_->is_open()) return connection_->lost().status();
  error.text = postgres::one_line(error.text);
  return error.status();
}

}  // namespace keelson::migrate
