#include "backends/contract/formats/member_json.h"

#include <cstdint>
#include <nlohmann/json.hpp>
#include <vector>

#include "api/base/bytes.h"
#include "api/base/utf8.h"

namespace keelson::backends {

namespace {

// Go escapes <, > and & for HTML, U+2028 and U+2029 for JavaScript, and replaces bad UTF-8.
std::string go_json_escape(const base::Character& character) {
  if (!character.valid) return "\\ufffd";
  const uint32_t code = character.code;
  if (code == '\b') return "\\b";
  if (code == '\f') return "\\f";
  const bool is_html = code == '<' || code == '>' || code == '&';
  const bool ends_a_line = code == 0x2028 || code == 0x2029;
  return code < ' ' || is_html || ends_a_line ? "\\u" + base::hex16(code).substr(12) : "";
}

void append_string(std::string& out, std::string_view text) {
  out += base::double_quote(text, go_json_escape);
}

void append_strings(std::string& out, const std::vector<std::string>& list) {
  out += '[';
  for (size_t i = 0; i < list.size(); ++i) {
    if (i > 0) out += ',';
    append_string(out, list[i]);
  }
  out += ']';
}

using Json = nlohmann::json;

// Go's decoder replaces each invalid byte with U+FFFD, whereas nlohmann rejects the document.
std::string replace_invalid_utf8(std::string_view text) {
  return base::escape(text, [](const base::Character& character) -> std::string {
    return character.valid ? "" : "\xef\xbf\xbd";
  });
}

// Parses an object of scalars and arrays of scalars; null for anything else. Deeper values are
// never built.
Json parse_flat_object(std::string_view text) {
  if (text.find('\0') != std::string_view::npos) return nullptr;  // nlohmann would stop there
  bool flat = true;
  const auto limit_depth = [&flat](int depth, Json::parse_event_t event, Json&) {
    if (event == Json::parse_event_t::object_start && depth != 0) flat = false;
    if (event == Json::parse_event_t::array_start && depth != 1) flat = false;
    return flat;
  };
  Json json = Json::parse(replace_invalid_utf8(text), limit_depth, /*allow_exceptions=*/false);
  if (!flat || !json.is_object()) return nullptr;
  return json;
}

// False if `value` has another type.
template <class T>
bool read_value(const Json& value, T& out) {
  const T* typed = value.get_ptr<const T*>();
  if (typed != nullptr) out = *typed;
  return typed != nullptr;
}

bool read_value(const Json& value, std::vector<std::string>& out) {
  if (!value.is_array()) return value.is_null();  // Go writes a nil slice as null
  for (const Json& item : value) {
    if (!read_value(item, out.emplace_back())) return false;
  }
  return true;
}

// Moves field `name` from `object` to `out`. A field of another type stays in the object.
template <class T>
void take_field(Json& object, const char* name, T& out) {
  const auto field = object.find(name);
  if (field != object.end() && read_value(*field, out)) object.erase(field);
}

// The object without its closing brace. Go writes a nil list as null, and an empty one as [].
std::string open_member(const model::Member& member, bool nil_peer_urls) {
  std::string out = "{\"id\":" + std::to_string(member.id.value()) + ",\"peerURLs\":";
  if (nil_peer_urls) {
    out += "null";
  } else {
    append_strings(out, member.peer_urls);
  }
  if (member.is_learner) out += ",\"isLearner\":true";
  if (!member.name.empty()) {
    out += ",\"name\":";
    append_string(out, member.name);
  }
  if (!member.client_urls.empty()) {
    out += ",\"clientURLs\":";
    append_strings(out, member.client_urls);
  }
  return out;
}

}  // namespace

std::string member_to_json(const model::Member& member) {
  return open_member(member, false) + "}";
}

std::string change_to_json(const model::MembershipChange& change) {
  using Kind = model::MembershipChange::Kind;
  const model::Member member{change.member, change.name, change.peer_urls, change.client_urls,
                             change.kind == Kind::kAddLearner};
  return open_member(member, change.peer_urls.empty()) +
         (change.kind == Kind::kPromote ? ",\"isPromote\":true}" : "}");
}

bool member_from_json(std::string_view json, model::Member& out) {
  out = {};
  Json object = parse_flat_object(json);
  uint64_t id = 0;
  take_field(object, "id", id);
  out.id = MemberId(id);
  take_field(object, "peerURLs", out.peer_urls);
  take_field(object, "isLearner", out.is_learner);
  take_field(object, "name", out.name);
  take_field(object, "clientURLs", out.client_urls);
  return object.is_object() && object.empty();
}

std::string downgrade_to_json(bool enabled, std::string_view target) {
  std::string out = "{\"target-version\":";
  append_string(out, target);
  out += enabled ? ",\"enabled\":true}" : ",\"enabled\":false}";
  return out;
}

bool downgrade_from_json(std::string_view json, bool& enabled, std::string& target) {
  Json object = parse_flat_object(json);
  take_field(object, "target-version", target);
  take_field(object, "enabled", enabled);
  return object.is_object() && object.empty();
}

}  // namespace keelson::backends
