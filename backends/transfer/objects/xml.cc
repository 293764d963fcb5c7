#include "backends/transfer/objects/xml.h"

#include <expat.h>

#include <algorithm>
#include <climits>
#include <memory>
#include <utility>

#include "api/base/check.h"
#include "api/base/utf8.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

namespace {

constexpr size_t kMaxXmlDepth = 32;
constexpr size_t kMaxXmlElements = 200'000;
constexpr char kNamespaceSeparator = ' ';

struct TreeBuilder {
  XML_Parser parser;
  std::vector<XmlElement> open{1};  // the first holds the root as its child
  size_t elements = 0;

  static void on_start(void* self, const XML_Char* qualified, const XML_Char**) {
    auto& builder = *static_cast<TreeBuilder*>(self);
    builder.open.emplace_back().name = split(qualified, kNamespaceSeparator).back();
    if (builder.open.size() > kMaxXmlDepth || ++builder.elements > kMaxXmlElements) {
      XML_StopParser(builder.parser, XML_FALSE);
    }
  }
  static void on_end(void* self, const XML_Char*) {
    auto& open = static_cast<TreeBuilder*>(self)->open;
    open[open.size() - 2].children.push_back(std::move(open.back()));
    open.pop_back();
  }
  static void on_text(void* self, const XML_Char* text, int size) {
    static_cast<TreeBuilder*>(self)->open.back().text.append(text, size);
  }
  static void on_doctype(void* self, const XML_Char*, const XML_Char*, const XML_Char*, int) {
    XML_StopParser(static_cast<TreeBuilder*>(self)->parser, XML_FALSE);
  }
};

std::optional<XmlElement> parse_strictly(std::string_view document) {
  // S3 sends white space to keep a slow response alive, which is invalid before "<?xml".
  document = trim(document);
  if (document.empty() || document.size() > INT_MAX) return std::nullopt;
  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser(
      XML_ParserCreateNS(nullptr, kNamespaceSeparator), &XML_ParserFree);
  KEELSON_CHECK(parser != nullptr, "out of memory");
  TreeBuilder builder{parser.get()};
  XML_SetUserData(parser.get(), &builder);
  XML_SetElementHandler(parser.get(), &TreeBuilder::on_start, &TreeBuilder::on_end);
  XML_SetCharacterDataHandler(parser.get(), &TreeBuilder::on_text);
  XML_SetStartDoctypeDeclHandler(parser.get(), &TreeBuilder::on_doctype);
  const int size = static_cast<int>(document.size());
  if (XML_Parse(parser.get(), document.data(), size, XML_TRUE) != XML_STATUS_OK)
    return std::nullopt;
  return std::move(builder.open.front().children.front());
}

// https://www.w3.org/TR/xml/#charsets
bool is_xml_character(uint32_t c) {
  return c == '\t' || c == '\n' || c == '\r' || (c >= 0x20 && c < 0xd800) ||
         (c >= 0xe000 && c < 0xfffe) || (c >= 0x10000 && c < 0x110000);
}

std::string without_forbidden_characters(std::string_view text) {
  constexpr size_t kMaxReferenceBytes = 12;
  std::string out;
  for (size_t size = 0; !text.empty(); text.remove_prefix(size)) {
    size = base::utf8_length(text);
    bool allowed = size == 1
                       ? is_xml_character(static_cast<unsigned char>(text[0]))
                       : size > 0 && !text.starts_with("\ufffe") && !text.starts_with("\uffff");
    const size_t end = text.starts_with("&#") ? text.substr(0, kMaxReferenceBytes).find(';') : 0;
    if (end > 0 && end != std::string_view::npos) {
      const size_t digits = text[2] == 'x' ? 3 : 2;
      const auto number =
          parse_number<uint32_t>(text.substr(digits, end - digits), digits == 3 ? 16 : 10);
      allowed = is_xml_character(number.value_or(0));
      size = end + 1;
    }
    size = std::max<size_t>(size, 1);
    out += allowed ? text.substr(0, size) : "\x7f";
  }
  return out;
}

}  // namespace

const XmlElement& XmlElement::operator[](std::string_view child) const {
  static const XmlElement* const none = new XmlElement;
  const auto found = std::ranges::find(children, child, &XmlElement::name);
  return found == children.end() ? *none : *found;
}

std::optional<XmlElement> parse_xml(std::string_view document) {
  std::optional<XmlElement> root = parse_strictly(document);
  return root ? root : parse_strictly(without_forbidden_characters(document));
}

}  // namespace keelson::objects
