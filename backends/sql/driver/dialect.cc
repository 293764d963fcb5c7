#include "backends/sql/driver/dialect.h"

#include "absl/strings/str_replace.h"

namespace keelson::sql {

std::string Dialect::expand(std::string_view statement) const {
  if (statement.find('{') == std::string_view::npos) return std::string(statement);
  return absl::StrReplaceAll(std::string(statement), {{"{s}", prefix},
                                                      {"{bigint}", bigint},
                                                      {"{bytes}", bytes},
                                                      {"{text}", text},
                                                      {"{name}", name},
                                                      {"{row_key}", row_key},
                                                      {"{key}", key},
                                                      {"{table_options}", table_options},
                                                      {"{now}", now},
                                                      {"{writable}", writable},
                                                      {"{process}", process},
                                                      {"{read_only}", read_only},
                                                      {"{after}", after},
                                                      {"{values}", values}});
}

}  // namespace keelson::sql
