#include "backends/mysql/server_error.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "backends/sql/driver/errors.h"

namespace keelson::mysql {

namespace {

// Only the guard that MysqlSession puts before a write has such a subquery.
constexpr unsigned kSubqueryHasSeveralRows = 1242;

bool is_of_library(unsigned number) {
  return number / 1000 == 2 || number / 1000 == 5;
}

absl::StatusCode status_code(unsigned number) {
  switch (number) {
    case 1020:  // a row has changed
    case 1050:  // the table exists
    case 1062:  // a duplicate key
    case 1205:  // a lock timeout
    case 1213:  // a deadlock, or a conflict with another Galera node
    case 1305:  // a missing savepoint; see galera_transaction.h
      return sql::kConflict;
    case 1021:  // the disk is full
    case 1036:  // a read-only table
    case 1114:  // the table is full
    case 1792:  // a read-only transaction
    case 1881:  // innodb_force_recovery
    case 3989:  // a read-only schema
      return sql::kNoWrites;
    case 1047:  // a Galera node without a quorum
    case 1053:  // a shutdown
    case 1180:  // an error during the commit
    case 1290:  // read_only, which marks a replica
    case 1317:  // an interrupted statement
    case 1836:  // innodb_read_only
    case 1874:  // likewise
    case 1927:  // a killed connection
    case 4031:  // an idle connection
      return sql::kConnectionLost;
    default:
      break;
  }
  const bool network = number >= 1152 && number <= 1161;
  const bool proxy = number >= 9000;
  return network || is_of_library(number) || proxy ? sql::kConnectionLost : sql::kRejected;
}

bool quotes_only_names(unsigned number) {
  switch (number) {
    case 1021:  // the disk is full
    case 1036:  // a read-only table
    case 1044:  // no access to the database
    case 1050:  // the table exists
    case 1054:  // an unknown column
    case 1114:  // the table is full
    case 1142:  // no access to the table
    case 1143:  // no access to the column
    case 1146:  // an unknown table
    case 1153:  // the packet is too large
    case 1193:  // an unknown variable
    case 1226:  // a limit of the user
    case 1235:  // an unsupported feature
    case 1932:  // a table without its file
    case 3989:  // a read-only schema
      return true;
    default:
      return is_of_library(number);
  }
}

std::string without_quotations(std::string_view message) {
  for (size_t at = 0; (at = message.find('\'', at)) != std::string_view::npos; ++at) {
    const bool contraction = at > 0 && message.substr(at - 1).starts_with("n't ");
    if (!contraction) return std::string(message.substr(0, at)) + "...";
  }
  return std::string(message);
}

}  // namespace

absl::Status statement_error(unsigned number, std::string_view message) {
  if (number == kSubqueryHasSeveralRows) {
    return sql::error(sql::kConnectionLost,
                      "the database server is read-only: read_only, innodb_read_only or "
                      "transaction_read_only is set");
  }
  const std::string shown =
      quotes_only_names(number) ? std::string(message) : without_quotations(message);
  return sql::error(status_code(number), absl::StrCat(shown, " (error ", number, ")"));
}

}  // namespace keelson::mysql
