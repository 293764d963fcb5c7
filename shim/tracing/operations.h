// The spans that etcd 3.7 records inside a call, such as "range" and "txn", with its attribute
// names. They contain keys, but never values or credentials. Pure.
#pragma once

#include <optional>
#include <string_view>

#include "shim/tracing/span.h"

namespace keelson::tracing {

// The name and attributes for a request message of the method `path`. Nothing if the method has no
// such span or the message is malformed.
std::optional<Span> operation_span(std::string_view path, std::string_view message);

}  // namespace keelson::tracing
