#include "shim/console/value_text.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/strings/str_split.h"
#include "api/base/bytes.h"
#include "api/base/utf8.h"
#include "api/kubernetes/compression.h"
#include "api/kubernetes/envelope.h"
#include "api/kubernetes/objects/cbor.h"
#include "shim/console/kube_protobuf.h"

namespace keelson::console {
namespace {

constexpr std::string_view kJsonSpace = " \t\r\n";

bool is_plain_text(std::string_view value) {
  const auto control = [](unsigned char c) {
    return c == 0x7f || (c < ' ' && c != '\t' && c != '\r' && c != '\n');
  };
  return base::is_utf8(value) && std::ranges::none_of(value, control);
}

bool is_json_document(std::string_view value) {
  const size_t first = value.find_first_not_of(kJsonSpace);
  return first != std::string_view::npos && (value[first] == '{' || value[first] == '[') &&
         nlohmann::json::accept(value);
}

// Changes only white space. Parsing and printing would round numbers and drop duplicate names.
// REQUIRES: `json` is valid.
std::string indent_json(std::string_view json) {
  constexpr size_t kMaxIndent = 64;
  std::string out;
  size_t depth = 0;
  const auto new_line = [&] { out.append("\n").append(2 * std::min(depth, kMaxIndent), ' '); };
  for (size_t i = 0; i < json.size() && out.size() <= kMaxValueText; ++i) {
    const char c = json[i];
    if (c == '"') {
      const size_t start = i;
      for (++i; json[i] != '"'; ++i) i += json[i] == '\\' ? 1 : 0;
      out.append(json.substr(start, i + 1 - start));
    } else if (c == '{' || c == '[') {
      out.push_back(c);
      const size_t next = json.find_first_not_of(kJsonSpace, i + 1);
      if (json[next] == '}' || json[next] == ']') {
        out.push_back(json[next]);
        i = next;
      } else {
        ++depth;
        new_line();
      }
    } else if (c == '}' || c == ']') {
      --depth;
      new_line();
      out.push_back(c);
    } else if (kJsonSpace.find(c) == std::string_view::npos) {
      out.push_back(c);
      if (c == ',') new_line();
      if (c == ':') out.push_back(' ');
    }
  }
  return out;
}

std::string hex_dump(std::string_view bytes) {
  constexpr size_t kRow = 16;
  std::string out;
  for (size_t at = 0; at < bytes.size() && out.size() <= kMaxValueText; at += kRow) {
    const std::string_view row = bytes.substr(at, kRow);
    out.append(base::hex16(at), 8).append("  ");
    for (const char& c : row) out.append(base::hex_bytes({&c, 1})).push_back(' ');
    out.append(3 * (kRow - row.size()) + 1, ' ');
    for (const char c : row) out.push_back(c >= ' ' && c <= '~' ? c : '.');
    out.push_back('\n');
  }
  return out;
}

ValueText format_whole(std::string_view value) {
  if (const std::optional<kubernetes::Envelope> envelope = kubernetes::parse_envelope(value)) {
    if (std::optional<std::string> text = format_kube_object(*envelope, kMaxValueText))
      return {"protobuf", *std::move(text)};
  }
  if (const std::optional<nlohmann::json> cbor = kubernetes::parse_cbor(value))
    return {"cbor",
            indent_json(cbor->dump(-1, ' ', false, nlohmann::json::error_handler_t::replace))};
  if (!is_plain_text(value)) return {"binary", hex_dump(value)};
  if (is_json_document(value)) return {"json", indent_json(value)};
  return {"text", std::string(value.substr(0, kMaxValueText + 1))};
}

// The first line of the metadata and of managedFields, and how their further lines begin.
struct ObjectSyntax {
  std::string_view metadata, in_metadata, field, in_field, field_end;
};
constexpr ObjectSyntax kYamlSyntax{"metadata:", "  ", "  managedFields:", "    ", ""};
constexpr ObjectSyntax kJsonSyntax{R"(  "metadata": {)", "    ", R"(    "managedFields": [)",
                                   "      ", "    ]"};

void take_managed_fields(ValueLines& value, const ObjectSyntax& syntax) {
  std::vector<std::string_view>& lines = value.others;
  const auto end_of = [&](auto first, std::string_view indent) {
    // An empty line is inside a block of YAML, unless it is the last.
    return std::find_if(first + 1, lines.end(), [&](const std::string_view& line) {
      return line.empty() ? &line == &lines.back() : !line.starts_with(indent);
    });
  };
  const auto metadata = std::ranges::find(lines, syntax.metadata);
  if (metadata == lines.end()) return;
  const auto metadata_end = end_of(metadata, syntax.in_metadata);
  const auto first = std::find(metadata, metadata_end, syntax.field);
  if (first == metadata_end) return;
  auto end = end_of(first, syntax.in_field);
  if (!syntax.field_end.empty() && end != lines.end() && end->starts_with(syntax.field_end)) ++end;
  value.managed_fields_at = static_cast<size_t>(first - lines.begin());
  value.managed_fields.assign(first, end);
  lines.erase(first, end);
}

}  // namespace

ValueText format_value(std::string_view value) {
  std::string buffer;
  ValueText out = format_whole(kubernetes::decompress(value, buffer).value_or(value));
  out.truncated = out.text.size() > kMaxValueText;
  if (out.truncated) out.text.resize(kMaxValueText);
  return out;
}

ValueLines split_value(const ValueText& value) {
  ValueLines out;
  out.truncated = value.truncated;
  for (const absl::string_view line : absl::StrSplit(value.text, '\n')) {
    if (out.others.size() == kMaxValueLines) {
      out.truncated = true;
      break;
    }
    out.others.emplace_back(line.data(), line.size());
  }
  if (value.format == "protobuf") take_managed_fields(out, kYamlSyntax);
  if (value.format == "json" || value.format == "cbor") take_managed_fields(out, kJsonSyntax);
  return out;
}

}  // namespace keelson::console
