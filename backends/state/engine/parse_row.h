// Parsing of stored bytes into generated Protobuf classes. Pure functions.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "backends/contract/checkpoint.h"

namespace google::protobuf {
class Message;
}

namespace keelson::engine {

// False if `bytes` is malformed. For requests: it ignores unknown fields, which etcd copies from
// the client into the log.
[[nodiscard]] bool parse_message(std::string_view bytes, google::protobuf::Message& out);

// Whether a top-level field had the wrong wire type, which Protobuf treats as an unknown field.
bool has_mistyped_field(const google::protobuf::Message& message);

// False if `bytes` is malformed or has a mistyped field, which in a row means corruption.
[[nodiscard]] bool parse_row(std::string_view bytes, google::protobuf::Message& out);

// The DataLoss error for a row of `bucket`.
absl::Status corrupt_row(backends::Bucket bucket, std::string_view cause);

}  // namespace keelson::engine
