#include "backends/sql/crypt/key_status.h"

#include <nlohmann/json.hpp>

namespace keelson::sql {
namespace {

// Input is not parsed as ordered_json, which copies values recursively as an object grows.
using Json = nlohmann::json;
using OrderedJson = nlohmann::ordered_json;

std::string text_of(const Json& object, const char* name) {
  const auto at = object.find(name);
  return at != object.end() && at->is_string() ? at->get<std::string>() : "";
}

}  // namespace

std::string encode(const KeyStatus& key_status) {
  OrderedJson out = {{"writes", key_status.writes},
                     {"intent", key_status.keys.intent},
                     {"keys", OrderedJson::array()}};
  for (const crypt::ListedKek& key : key_status.keys.keys) {
    out["keys"].push_back({{"id", key.id}, {"family", key.family}, {"endpoint", key.endpoint}});
  }
  return out.dump(-1, ' ', true, OrderedJson::error_handler_t::replace);
}

KeyStatus decode_key_status(std::string_view text) {
  KeyStatus out;
  const Json json = Json::parse(text, nullptr, false);
  out.writes = text_of(json, "writes");
  out.keys.intent = text_of(json, "intent");
  const auto keys = json.find("keys");
  if (keys == json.end() || !keys->is_array()) return out;
  for (const Json& key : *keys)
    out.keys.keys.push_back({text_of(key, "id"), text_of(key, "family"), text_of(key, "endpoint")});
  return out;
}

}  // namespace keelson::sql
