// A span as request threads record it; the exporter's thread converts it to OTLP. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "api/base/clock.h"
#include "shim/tracing/trace_context.h"

namespace keelson::tracing {

struct Attribute {
  const char* key;                                 // a literal
  std::variant<std::string, int64_t, bool> value;  // strings come from span_text()
};

struct Span {
  std::string name;
  std::vector<Attribute> attributes;
  bool is_rpc = false;  // the server span of a call, as opposed to an operation within it
  std::string id = {};
  TraceContext parent = {};
  std::string trace_state = {};
  base::WallTime start = {}, end = {};
  std::optional<std::string> error = {};
};

// About the first KiB of `bytes`, with invalid UTF-8 written as \xNN: a collector rejects a whole
// batch for one invalid string.
std::string span_text(std::string_view bytes);

}  // namespace keelson::tracing
