// The `traceparent` header of W3C Trace Context. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace keelson::tracing {

struct TraceContext {
  std::string trace_id;  // 16 bytes
  std::string span_id;   // 8 bytes; empty as the parent of a root span
  bool sampled = false;
};

// Nothing if the header is invalid, in which case a new trace starts.
std::optional<TraceContext> parse_traceparent(std::string_view header);

}  // namespace keelson::tracing
