#include "backends/sql/driver/session.h"

#include "api/base/status.h"

namespace keelson::sql {

absl::StatusOr<int64_t> Session::expand_and_run(std::string_view statement, Params params,
                                                RowFn row) {
  // Others are rare, or have their values in the text and are not repeated.
  if (params.empty()) return run(dialect_.expand(statement), params, row);
  auto known = expanded_.find(statement);
  if (known == expanded_.end())
    known = expanded_.emplace(statement, dialect_.expand(statement)).first;
  return run(known->second, params, row);
}

absl::Status Session::execute(std::string_view statement, Params params, RowFn row) {
  return expand_and_run(statement, params, row).status();
}

absl::Status Session::execute(std::string_view statement, Params params) {
  return execute(statement, params, ignore_row);
}

absl::StatusOr<int64_t> Session::update(std::string_view statement, Params params) {
  return expand_and_run(statement, params, ignore_row);
}

absl::StatusOr<int64_t> Session::query_integer(std::string_view statement, Params params) {
  int64_t value = 0;
  KEELSON_RETURN_IF_ERROR(execute(
      statement, params, [&](const Row& row) { value = row.null(0) ? 0 : row.integer(0); }));
  return value;
}

absl::Status Session::query_primary(std::string_view statement, Params params, RowFn row) {
  bool found = false;
  KEELSON_RETURN_IF_ERROR(execute(statement, params, [&](const Row& each) {
    found = true;
    row(each);
  }));
  return found ? absl::OkStatus() : not_writable_error();
}

absl::Status Session::check_process(int64_t process) {
  KEELSON_ASSIGN_OR_RETURN(const int64_t found, query_integer("SELECT {process}"));
  return found == process ? absl::OkStatus() : other_server_error();
}

absl::Status Session::transaction(absl::FunctionRef<absl::Status()> body) {
  absl::Status status = begin(Isolation::kReadCommitted);
  if (status.ok()) status = body();
  if (status.ok()) status = commit();
  rollback();
  return status;
}

absl::StatusOr<std::vector<std::string>> Session::readable_tables(std::string_view table) {
  KEELSON_ASSIGN_OR_RETURN(const bool exists, has_foreign_table(table));
  if (!exists) return std::vector<std::string>();
  return std::vector{std::string(table)};
}

}  // namespace keelson::sql
