#include "backends/mysql/literals.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/base/check.h"

namespace keelson::mysql {

namespace {

// Above this, the server scans and decodes base64 faster than it scans hex.
constexpr size_t kMaxHexBytes = 64;

}  // namespace

void append_literal(const sql::Param& param, std::string& out) {
  if (const auto* number = std::get_if<int64_t>(&param)) return absl::StrAppend(&out, *number);
  if (std::holds_alternative<std::monostate>(param)) return absl::StrAppend(&out, "NULL");
  const auto* text = std::get_if<sql::Text>(&param);
  const std::string_view value = text != nullptr ? text->view : std::get<sql::Bytes>(param).view;
  const absl::string_view bytes(value.data(), value.size());
  if (value.size() <= kMaxHexBytes)
    return absl::StrAppend(&out, "X'", absl::BytesToHexString(bytes), "'");
  absl::StrAppend(&out, "FROM_BASE64('", absl::Base64Escape(bytes), "')");
}

void append_statement(std::string_view statement, sql::Params params, std::string& out) {
  for (size_t at = 0; !params.empty() && (at = statement.find('$')) != std::string_view::npos;) {
    const auto index = static_cast<size_t>(statement.at(at + 1) - '1');
    KEELSON_CHECK(index < params.size(), "every parameter has a value");
    out += statement.substr(0, at);
    append_literal(params[index], out);
    statement.remove_prefix(at + 2);
  }
  out += statement;
}

}  // namespace keelson::mysql
