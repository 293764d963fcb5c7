#include "backends/member_json.h"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <vector>

namespace keelson::backends {

namespace {

// One UTF-8 sequence at the front of `text`: its length, or 0 when it is malformed.
size_t utf8_length(std::string_view text, uint32_t& code) {
  auto byte = [&](size_t i) { return static_cast<uint8_t>(text[i]); };
  uint8_t first = byte(0);
  size_t n = first < 0x80       ? 1
             : first >> 5 == 6  ? 2
             : first >> 4 == 14 ? 3
             : first >> 3 == 30 ? 4
                                : 0;
  if (n == 0 || n > text.size()) return 0;
  code = n == 1 ? first : first & (0x7fu >> n);
  for (size_t i = 1; i < n; ++i) {
    if (byte(i) >> 6 != 2) return 0;
    code = code << 6 | (byte(i) & 0x3fu);
  }
  constexpr uint32_t kLeast[] = {0, 0, 0x80, 0x800, 0x10000};
  bool surrogate = code >= 0xd800 && code < 0xe000;
  return code < kLeast[n] || code > 0x10ffff || surrogate ? 0 : n;
}

void append_escaped(std::string& out, uint32_t code) {
  constexpr char kHex[] = "0123456789abcdef";
  out += "\\u";
  for (int shift = 12; shift >= 0; shift -= 4) out += kHex[code >> shift & 15];
}

// Go escapes <, > and & for HTML, U+2028 and U+2029 for JavaScript, and replaces bad UTF-8.
void append_string(std::string& out, std::string_view text) {
  out += '"';
  while (!text.empty()) {
    uint32_t code = 0;
    size_t n = utf8_length(text, code);
    if (n == 0) {
      out += "\\ufffd";
      n = 1;
    } else if (code == '"' || code == '\\') {
      out += '\\';
      out += static_cast<char>(code);
    } else if (code == '\n' || code == '\r' || code == '\t' || code == '\b' || code == '\f') {
      out += '\\';
      out += code == '\n'   ? 'n'
             : code == '\r' ? 'r'
             : code == '\t' ? 't'
             : code == '\b' ? 'b'
                            : 'f';
    } else if (code < 0x20 || code == '<' || code == '>' || code == '&' || code == 0x2028 ||
               code == 0x2029) {
      append_escaped(out, code);
    } else {
      out.append(text.substr(0, n));
    }
    text.remove_prefix(n);
  }
  out += '"';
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
  std::string out;
  while (!text.empty()) {
    uint32_t code = 0;
    const size_t length = utf8_length(text, code);
    out += length == 0 ? "\xef\xbf\xbd" : text.substr(0, length);
    text.remove_prefix(std::max<size_t>(length, 1));
  }
  return out;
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

}  // namespace

std::string member_to_json(const model::Member& member) {
  std::string out = "{\"id\":" + std::to_string(member.id.value()) + ",\"peerURLs\":";
  append_strings(out, member.peer_urls);
  if (member.is_learner) out += ",\"isLearner\":true";
  if (!member.name.empty()) {
    out += ",\"name\":";
    append_string(out, member.name);
  }
  if (!member.client_urls.empty()) {
    out += ",\"clientURLs\":";
    append_strings(out, member.client_urls);
  }
  return out + "}";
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
