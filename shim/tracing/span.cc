#include "shim/tracing/span.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "api/base/utf8.h"

namespace keelson::tracing {

std::string span_text(std::string_view bytes) {
  constexpr size_t kMaxBytes = 1024;
  std::string text;
  while (!bytes.empty() && text.size() < kMaxBytes) {
    const size_t length = base::utf8_length(bytes);
    if (length == 0) text += absl::CHexEscape({bytes.data(), 1});
    text += bytes.substr(0, length);
    bytes.remove_prefix(std::max<size_t>(length, 1));
  }
  return text;
}

}  // namespace keelson::tracing
