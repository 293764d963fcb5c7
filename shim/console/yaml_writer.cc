#include "shim/console/yaml_writer.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/base/utf8.h"

namespace keelson::console {
namespace {

// Whether diagnostics::printable() would escape no byte but those in `except`.
bool is_printable(std::string_view text, std::string_view except) {
  std::string rest(text);
  std::ranges::replace_if(
      rest, [&](char c) { return except.find(c) != except.npos; }, ' ');
  return base::printable(rest).size() == rest.size();
}

// A date, a timestamp or a number in base 60, in lower case. An IP address or version has no colon.
bool resembles_time(std::string_view text) {
  const bool has_colon = text.find(':') != text.npos;
  return text.find_first_not_of(has_colon ? "0123456789:-.tz " : "0123456789-") == text.npos;
}

// YAML 1.1, which Kubernetes reads, has more of these than YAML 1.2.
bool resembles_other_type(std::string_view text) {
  constexpr std::string_view kWords[] = {"true", "false", "yes", "no",   "on",    "off",  "y", "n",
                                         "null", "~",     "<<",  ".inf", "-.inf", ".nan", "="};
  std::string lower = absl::AsciiStrToLower(std::string(text));
  if (std::ranges::find(kWords, lower) != std::end(kWords)) return true;
  std::erase_if(lower, [](char c) { return c == '_' || c == '+'; });
  if (lower.starts_with('-')) lower.erase(0, 1);
  double number = 0;
  return absl::SimpleAtod(lower, &number) || lower == ".inf" || lower.starts_with("0x") ||
         (lower.starts_with("0") && lower.find_first_not_of("01234567bo") == lower.npos) ||
         resembles_time(lower);
}

bool needs_quotes(std::string_view text) {
  constexpr std::string_view kIndicators = " ?:,[]{}#&*!|>'\"%@`";
  return text.empty() || kIndicators.find(text.front()) != text.npos || text.starts_with("- ") ||
         text.ends_with(' ') || text.ends_with(':') || text.find(": ") != text.npos ||
         text.find(" #") != text.npos || !is_printable(text, "\\") || resembles_other_type(text);
}

// In YAML, \xNN is a code point. Invalid UTF-8 has no other form, so it keeps that one.
std::string double_quoted(std::string_view text) {
  std::string out = "\"";
  while (!text.empty()) {
    const std::string_view character = text.substr(0, std::max<size_t>(base::utf8_length(text), 1));
    text.remove_prefix(character.size());
    if (const size_t index = std::string_view("\"\n\r\t").find(character[0]); index != text.npos) {
      out += {'\\', "\"nrt"[index]};
    } else if (character.size() == 1 || is_printable(character, "")) {
      out += base::printable(character);
    } else {  // all control characters have two or three bytes
      uint32_t code = character[0] & (character.size() == 2 ? 0x1f : 0x0f);
      for (const char byte : character.substr(1)) code = code << 6 | (byte & 0x3f);
      absl::StrAppend(&out, "\\u", absl::Hex(code, absl::kZeroPad4));
    }
  }
  return out + '"';
}

std::string yaml_scalar(std::string_view text) {
  if (!needs_quotes(text)) return std::string(text);
  if (text.find('"') == text.npos || !is_printable(text, "\\")) return double_quoted(text);
  return "'" + absl::StrReplaceAll(std::string(text), {{"'", "''"}}) + "'";
}

// Builds no tree and does not recurse, so the depth of the document does not matter.
class JsonToYaml final : public nlohmann::json::json_sax_t {
 public:
  explicit JsonToYaml(YamlWriter& yaml) : yaml_(yaml) {}

  bool null() override { return literal("null"); }
  bool boolean(bool value) override { return literal(value ? "true" : "false"); }
  bool number_integer(int64_t value) override { return literal(std::to_string(value)); }
  bool number_unsigned(uint64_t value) override { return literal(std::to_string(value)); }
  bool number_float(double, const std::string& text) override { return literal(text); }
  bool string(std::string& text) override { return yaml_.string(text), !yaml_.full(); }
  bool key(std::string& name) override { return yaml_.key(name), true; }
  bool start_object(size_t) override { return yaml_.open_map(), true; }
  bool start_array(size_t) override { return yaml_.open_list(), true; }
  bool end_object() override { return yaml_.close(), true; }
  bool end_array() override { return yaml_.close(), true; }
  bool binary(binary_t&) override { return false; }
  bool parse_error(size_t, const std::string&, const nlohmann::json::exception&) override {
    return false;
  }

 private:
  bool literal(std::string_view text) { return yaml_.literal(text), !yaml_.full(); }

  YamlWriter& yaml_;
};

}  // namespace

void YamlWriter::key(std::string_view name) {
  begin_entry();
  put(yaml_scalar(name) + ":");
}

void YamlWriter::key(uint32_t number) {
  begin_entry();
  put(std::to_string(number) + ":");
}

void YamlWriter::literal(std::string_view text) {
  begin_value();
  put(" ");
  put(text);
  after_dash_ = false;
}

void YamlWriter::string(std::string_view text) {
  const bool has_lines = text.find('\n') != text.npos && text.find_first_not_of('\n') != text.npos;
  if (has_lines && is_printable(text, "\\\n\t")) return block(text);
  literal(yaml_scalar(text));
}

void YamlWriter::json(std::string_view document) {
  JsonToYaml events(*this);
  nlohmann::json::sax_parse(document, &events);
}

void YamlWriter::close() {
  if (levels_.back().empty) put(levels_.back().list ? " []" : " {}");
  levels_.pop_back();
  after_dash_ = false;
}

std::string YamlWriter::finish() && {
  put("\n");
  return std::move(out_);
}

void YamlWriter::open(bool list) {
  begin_value();
  const Level& parent = levels_.back();
  levels_.push_back({parent.indent + (list && !parent.list ? 0 : 2), list});
}

void YamlWriter::begin_entry() {
  if (std::exchange(after_dash_, false)) {
    put(" ");
  } else if (!out_.empty()) {
    new_line(levels_.back().indent);
  }
  levels_.back().empty = false;
}

void YamlWriter::begin_value() {
  if (!levels_.back().list) return;
  begin_entry();
  put("-");
  after_dash_ = true;
}

// A file in a ConfigMap keeps its lines, so that a diff shows the one that changed.
void YamlWriter::block(std::string_view text) {
  std::string header = absl::ascii_isspace(static_cast<unsigned char>(text[0])) ? "|2" : "|";
  if (!text.ends_with('\n')) header += '-';
  if (text.ends_with("\n\n")) header += '+';
  literal(header);
  while (!text.empty() && !full()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    new_line(levels_.back().indent + 2);
    put(line);
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
}

void YamlWriter::new_line(size_t indent) {
  if (!full()) out_.append("\n").append(indent, ' ');
}

void YamlWriter::put(std::string_view text) {
  if (!full()) out_.append(text);
}

}  // namespace keelson::console
