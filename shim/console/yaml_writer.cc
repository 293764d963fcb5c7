#include "shim/console/yaml_writer.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "api/base/check.h"
#include "api/base/utf8.h"

namespace keelson::console {
namespace {

constexpr size_t kYamlIndent = 2;  // the emitter's
// Without "? " before it, a key has at most 1,024 characters, and an escape makes four of one.
constexpr size_t kMaxSimpleKeyBytes = 250;

// The emitter would leave DEL and the direction marks as they are, and write U+FFFD for invalid
// bytes and noncharacters. In YAML, \xNN is a code point, but an invalid byte has no other form.
std::string yaml_escape(const base::Character& character) {
  const uint32_t code = character.code;
  if (code == '\n' || code == '\t') return "";
  const bool is_noncharacter = (code & 0xfffe) == 0xfffe || (code >= 0xfdd0 && code <= 0xfdef);
  const bool is_byte_order_mark = code == 0xfeff;
  const bool is_special = character.is_control() || is_noncharacter || is_byte_order_mark;
  if (character.valid && !is_special) return "";
  if (character.bytes.size() == 1) return absl::StrFormat("\\x%02x", code);
  return code <= 0xffff ? absl::StrFormat("\\u%04x", code) : absl::StrFormat("\\U%08x", code);
}

bool needs_escapes(std::string_view text) {
  return base::escape(text, yaml_escape) != text;
}

// A date, a timestamp or a number in base 60, in lower case. An IP address or version has no colon.
bool resembles_time(std::string_view text) {
  const bool has_colon = text.find(':') != text.npos;
  return text.find_first_not_of(has_colon ? "0123456789:-.tz " : "0123456789-") == text.npos;
}

// The emitter does not quote these. YAML 1.1, which Kubernetes reads, has more of them than 1.2.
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

// The emitter begins each block with a bare "|", which means one line break at its end and no space
// at its start.
std::string block_indicators(std::string_view text) {
  std::string indicators;
  if (absl::ascii_isspace(static_cast<unsigned char>(text[0])))
    indicators = std::to_string(kYamlIndent);
  if (!text.ends_with('\n')) indicators += '-';
  if (text.ends_with("\n\n")) indicators += '+';
  return indicators;
}

// The first lines of `text` that take more than `max_bytes` when they are indented, or all.
std::string_view lines_that_fill(std::string_view text, size_t indent, size_t max_bytes) {
  size_t end = 0;
  for (size_t indented = 0; end < text.size() && indented <= max_bytes;) {
    const size_t length = std::min(text.find('\n', end), text.size()) - end;
    indented += length == 0 ? 1 : indent + length + 1;
    end += length + 1;
  }
  return text.substr(0, end);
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
  bool start_object(size_t) override { return yaml_.open_map(), !yaml_.full(); }
  bool start_array(size_t) override { return yaml_.open_list(), !yaml_.full(); }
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
  if (!begin_entry()) return;
  if (name.size() > kMaxSimpleKeyBytes) emitter_ << YAML::LongKey;
  one_line(name);
}

void YamlWriter::literal(std::string_view text) {
  // This is the emitter's only way to write a scalar unchanged.
  if (begin_entry()) emitter_.WriteIntegralType(text);
}

void YamlWriter::string(std::string_view text) {
  if (!begin_entry()) return;
  const bool has_lines = text.find('\n') != text.npos && text.find_first_not_of('\n') != text.npos;
  if (has_lines && !needs_escapes(text)) return block(text);
  one_line(text);
}

void YamlWriter::json(std::string_view document) {
  JsonToYaml events(*this);
  nlohmann::json::sax_parse(document, &events);
}

void YamlWriter::close() {
  if (full()) return;
  const Group group = groups_.back();
  groups_.pop_back();
  if (!group.begun) emitter_ << YAML::Flow << group.begin;
  emitter_ << group.end;
}

std::string YamlWriter::finish() && {
  close();
  KEELSON_CHECK(emitter_.good(), "the calls form a document");
  const std::string_view emitted(emitter_.c_str(), emitter_.size());
  std::string out;
  size_t copied = 0;
  for (const auto& [position, text] : block_indicators_) {
    out.append(emitted, copied, position - copied).append(text);
    copied = position;
  }
  out.append(emitted, copied).append("\n");
  if (out.size() > max_bytes_) out.resize(max_bytes_ + 1);
  return out;
}

void YamlWriter::open(Group group) {
  if (groups_.empty() || begin_entry()) groups_.push_back(group);
}

bool YamlWriter::begin_entry() {
  if (full()) return false;
  if (Group& group = groups_.back(); !group.begun) {
    emitter_ << group.begin;
    group.begun = true;
  }
  return true;
}

void YamlWriter::one_line(std::string_view text) {
  if (needs_escapes(text)) return literal(base::double_quote(text, yaml_escape));
  if (resembles_other_type(text)) emitter_ << YAML::DoubleQuoted;
  emitter_ << std::string(text);
}

// A file in a ConfigMap keeps its lines, so that a diff shows the one that changed.
void YamlWriter::block(std::string_view text) {
  std::string_view lines = lines_that_fill(text, kYamlIndent * groups_.size(), max_bytes_);
  if (lines.ends_with('\n')) lines.remove_suffix(1);  // the next entry begins with a line break
  const size_t start = emitter_.size();
  emitter_ << YAML::Literal << std::string(lines);
  const size_t header = std::string_view(emitter_.c_str(), emitter_.size()).find("|\n", start);
  KEELSON_CHECK(header != std::string_view::npos, "the emitter adds no indicators itself");
  block_indicators_.push_back({header + 1, block_indicators(text)});
}

}  // namespace keelson::console
