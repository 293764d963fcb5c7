#include "shim/config/yaml_text.h"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <cstdint>
#include <sstream>
#include <string_view>

#include "absl/strings/str_cat.h"

namespace keelson::config {

namespace {

struct CodeUnit {
  size_t size;
  bool big_endian;
};

// By the byte order mark or the zero bytes of the first character (YAML 1.2, section 5.2).
CodeUnit detect_code_unit(std::string_view text) {
  const auto zero = [&](size_t i) { return i < text.size() && text[i] == '\0'; };
  if (zero(0) && zero(1)) return {4, true};
  if (zero(2) && zero(3) && (zero(1) || text.starts_with("\xff\xfe"))) return {4, false};
  if (zero(0) || text.starts_with("\xfe\xff")) return {2, true};
  if (zero(1) || text.starts_with("\xff\xfe")) return {2, false};
  return {1, false};
}

// yaml-cpp notices this only if the last line is not empty, so one with a comment is added.
bool ends_inside_quotes(std::string text, CodeUnit unit) {
  const std::string zeros(unit.size - 1, '\0');
  for (const char c : {'\n', '#'}) text += unit.big_endian ? zeros + c : c + zeros;
  try {
    YAML::Load(text);
    return false;
  } catch (const YAML::Exception& error) {
    return error.msg == YAML::ErrorMsg::EOF_IN_SCALAR;
  }
}

struct ContentDetector final : YAML::EventHandler {
  using Mark = const YAML::Mark&;
  using Text = const std::string&;
  using Style = YAML::EmitterStyle::value;

  void OnScalar(Mark, Text, YAML::anchor_t, Text) override { found = true; }
  void OnDocumentStart(Mark) override {}
  void OnDocumentEnd() override {}
  void OnNull(Mark, YAML::anchor_t) override {}
  void OnAlias(Mark, YAML::anchor_t) override {}
  void OnSequenceStart(Mark, Text, YAML::anchor_t, Style) override {}
  void OnSequenceEnd() override {}
  void OnMapStart(Mark, Text, YAML::anchor_t, Style) override {}
  void OnMapEnd() override {}

  bool found = false;
};

}  // namespace

absl::StatusOr<std::string> normalize_yaml(std::string text) {
  const CodeUnit unit = detect_code_unit(text);
  const auto code_at = [&](size_t offset) {
    uint32_t code = 0;
    for (size_t i = 0; i < unit.size && offset + unit.size <= text.size(); ++i)
      code = code << 8 |
             static_cast<uint8_t>(text[offset + (unit.big_endian ? i : unit.size - 1 - i)]);
    return code;
  };
  size_t line = 1;
  for (size_t offset = 0; offset < text.size(); offset += unit.size) {
    if (code_at(offset) == '\r' && code_at(offset + unit.size) != '\n')
      text[offset + (unit.big_endian ? unit.size - 1 : 0)] = '\n';
    const uint32_t code = code_at(offset);
    if (code == '\n') ++line;
    if (code >= ' ' || code == '\t' || code == '\n' || code == '\r') continue;
    return absl::InvalidArgumentError(absl::StrCat("line ", line, ": control character 0x",
                                                   absl::Hex(code, absl::kZeroPad2),
                                                   " is not allowed; expected YAML or JSON text"));
  }
  if (ends_inside_quotes(text, unit))
    return absl::InvalidArgumentError("a quoted value has no closing quote");
  return text;
}

// Not with YAML::LoadAll(), which never ends on some invalid input.
bool has_more_documents(const std::string& yaml) {
  std::istringstream in(yaml);
  ContentDetector first, second;
  try {
    YAML::Parser parser(in);
    parser.HandleNextDocument(first);
    parser.HandleNextDocument(second);
    return second.found || static_cast<bool>(parser);
  } catch (const YAML::Exception&) {
    return true;
  }
}

std::vector<YAML::Node> load_documents(const std::string& yaml) {
  constexpr int kMaxDocuments = 64;
  std::istringstream in(yaml);
  try {
    // On some invalid texts, the library finds empty documents without end.
    YAML::Parser parser(in);
    ContentDetector ignored;
    for (int count = 0; count < kMaxDocuments; ++count) {
      if (!parser.HandleNextDocument(ignored)) return YAML::LoadAll(yaml);
    }
  } catch (const YAML::Exception&) {
    // As in etcd, what follows the first document need not be valid.
  }
  return {YAML::Load(yaml)};
}

}  // namespace keelson::config
