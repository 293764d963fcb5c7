#include "shim/tracing/trace_context.h"

#include "api/base/hex.h"

namespace keelson::tracing {

std::optional<TraceContext> parse_traceparent(std::string_view header) {
  // Version, trace ID, span ID and flags, in lower-case hexadecimal.
  constexpr std::string_view kLayout = "vv-tttttttttttttttttttttttttttttttt-ssssssssssssssss-ff";
  if (header.size() < kLayout.size() || header.starts_with("ff")) return std::nullopt;
  for (size_t i = 0; i < kLayout.size(); ++i) {
    const char c = header[i];
    const bool hex = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
    if (kLayout[i] == '-' ? c != '-' : !hex) return std::nullopt;
  }
  // Later versions may append fields.
  const std::string_view rest = header.substr(kLayout.size());
  if (!rest.empty() && (header.starts_with("00") || rest.front() != '-')) return std::nullopt;
  const auto field = [&](char letter) {
    const size_t first = kLayout.find(letter);
    return base::bytes_from_hex(header.substr(first, kLayout.rfind(letter) + 1 - first));
  };
  TraceContext context{field('t'), field('s'), (field('f').front() & 1) != 0};
  const auto zero = [](const std::string& id) {
    return id.find_first_not_of('\0') == std::string::npos;
  };
  if (zero(context.trace_id) || zero(context.span_id)) return std::nullopt;
  return context;
}

}  // namespace keelson::tracing
