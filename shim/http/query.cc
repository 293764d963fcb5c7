#include "shim/http/query.h"

#include "api/base/url.h"

namespace keelson::http {

Query::Query(std::string_view text) {
  for (const std::string_view pair : base::split(text, '&')) {
    if (pair.empty()) continue;
    const auto [name, value] = base::cut(pair, '=');
    pairs_.emplace_back(base::percent_decode(name, ' '), base::percent_decode(value, ' '));
  }
}

bool Query::has(std::string_view name) const {
  for (const auto& pair : pairs_) {
    if (pair.first == name) return true;
  }
  return false;
}

std::string Query::first(std::string_view name) const {
  for (const auto& pair : pairs_) {
    if (pair.first == name) return pair.second;
  }
  return "";
}

std::vector<std::string> Query::all(std::string_view name) const {
  std::vector<std::string> out;
  for (const auto& pair : pairs_) {
    if (pair.first == name) out.push_back(pair.second);
  }
  return out;
}

}  // namespace keelson::http
