// Reads the XML of S3 and STS responses into a tree, with Expat. Thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/clock.h"
#include "backends/transfer/objects/text.h"

namespace keelson::objects {

struct XmlElement {
  std::string name;  // without its namespace
  std::string text;
  std::vector<XmlElement> children;

  // The first child of that name, or an empty element.
  const XmlElement& operator[](std::string_view child) const;
  std::optional<base::WallTime> as_time() const { return parse_time(text); }
};

// The root element. Empty if the document is malformed, has a DTD, or is far deeper or larger than
// any response. A character that XML forbids becomes DEL: a server that does not encode keys lists
// whatever others have stored, and one such key must not hide the rest.
std::optional<XmlElement> parse_xml(std::string_view document);

}  // namespace keelson::objects
