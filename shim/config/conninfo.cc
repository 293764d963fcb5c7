#include "shim/config/conninfo.h"

#include <libpq-fe.h>

#include <memory>

#include "api/base/conninfo.h"

namespace keelson::config {

bool is_postgres_uri(std::string_view text) {
  return text.starts_with("postgres://") || text.starts_with("postgresql://");
}

std::string read_conninfo(std::string_view text, std::map<std::string, std::string>& out) {
  char* error = nullptr;
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(std::string(text).c_str(), &error), &PQconninfoFree);
  const std::unique_ptr<char, decltype(&PQfreemem)> owned_error(error, &PQfreemem);
  if (options == nullptr) return base::describe_conninfo_error(text, error == nullptr ? "" : error);
  for (const PQconninfoOption* option = options.get(); option->keyword != nullptr; ++option) {
    if (option->val == nullptr) continue;
    std::string wrong = base::describe_malformed_address(option->keyword, option->val);
    if (!wrong.empty()) return wrong;
    out[option->keyword] = option->val;
  }
  // libpq reports ssl=true and requiressl as an sslmode. They must not count as a choice against
  // verify-full, which is the default with --backend-ca-file.
  if (text.find("sslmode") == std::string_view::npos) out.erase("sslmode");
  return "";
}

std::string write_conninfo(const std::map<std::string, std::string>& parameters) {
  std::string out;
  for (const auto& [name, value] : parameters) base::append_setting(out, name, value);
  return out;
}

}  // namespace keelson::config
