#include "cli/migrate/kine/pqxx_connection.h"

#include <exception>
#include <pqxx/binarystring>
#include <pqxx/except>
#include <utility>
#include <vector>

#include "api/base/check.h"
#include "backends/postgres/failure.h"

namespace keelson::migrate {

#if PQXX_VERSION_MAJOR >= 7

// Uses the handle without closing it.
class PqxxConnection::Borrower {
 public:
  explicit Borrower(PGconn* handle) : native_(Native::seize_raw_connection(handle)) {}
  ~Borrower() { std::move(native_).release_raw_connection(); }
  Native& native() { return native_; }

 private:
  Native native_;
};

pqxx::result exec_with(pqxx::transaction_base& scope, const std::string& statement,
                       std::span<const int64_t> integers) {
  pqxx::params params;
  for (const int64_t integer : integers) params.append(integer);
  return scope.exec(statement, std::move(params));
}

pqxx::result exec_with(pqxx::transaction_base& scope, const std::string& statement,
                       std::span<const std::string> binaries) {
  pqxx::params params;
  for (const std::string& binary : binaries) params.append(pqxx::binary_cast(binary));
  return scope.exec(statement, std::move(params));
}

#else

// By default libpqxx 6 replaces a broken connection silently, which would lose the snapshot and the
// locks. This policy always returns the same handle, and lets libpqxx neither reset nor close it.
class PqxxConnection::Borrower final : private pqxx::connectionpolicy, private Native {
 public:
  explicit Borrower(PGconn* borrowed)
      : connectionpolicy(""), Native(static_cast<connectionpolicy&>(*this)), handle_(borrowed) {
    init();
  }
  ~Borrower() override { close(); }
  Native& native() { return *this; }

 private:
  handle do_startconnect(handle) override { return handle_; }
  handle do_dropconnect(handle) noexcept override { return nullptr; }
  handle do_disconnect(handle) noexcept override { return nullptr; }

  handle handle_;
};

pqxx::result exec_with(pqxx::transaction_base& scope, const std::string& statement,
                       std::span<const int64_t> integers) {
  return scope.exec_params(statement,
                           pqxx::prepare::make_dynamic_params(integers.begin(), integers.end()));
}

pqxx::result exec_with(pqxx::transaction_base& scope, const std::string& statement,
                       std::span<const std::string> binaries) {
  std::vector<pqxx::binarystring> params;
  for (const std::string& binary : binaries) params.emplace_back(binary);
  return scope.exec_params(statement, pqxx::prepare::make_dynamic_params(params));
}

#endif

PqxxConnection::PqxxConnection(std::unique_ptr<postgres::Connection> connection)
    : connection_(std::move(connection)) {}

PqxxConnection::~PqxxConnection() = default;

absl::Status PqxxConnection::attach() {
  KEELSON_CHECK(borrower_ == nullptr, "attached once");
  return run([this] { borrower_ = std::make_unique<Borrower>(connection_->handle()); });
}

PqxxConnection::Native& PqxxConnection::native() {
  return borrower_->native();
}

absl::Status PqxxConnection::run(absl::FunctionRef<void()> calls) {
  absl::StatusCode code = sql::kConnectionLost;
  std::string text;
  try {
    calls();
    return absl::OkStatus();
  } catch (const pqxx::sql_error& exception) {
    code = postgres::failure_of(exception.sqlstate());
    text = exception.what();
  } catch (const pqxx::broken_connection& exception) {
    text = exception.what();
  } catch (const pqxx::in_doubt_error& exception) {
    text = exception.what();
  } catch (const std::exception& exception) {
    code = sql::kRejected;
    text = exception.what();
  }
  // libpqxx does not report why a connection was lost.
  if (!connection_->is_open()) return connection_->lost();
  return sql::error(code, postgres::one_line(text));
}

}  // namespace keelson::migrate
