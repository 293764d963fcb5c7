// Converts JSON to Protobuf's wire format by the proto3 JSON mapping, accepting what etcd accepts
// (Go's protojson with DiscardUnknown). docs/decisions/0013 says why json_util is not used.
#pragma once

#include <google/protobuf/descriptor.h>

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace keelson::gateway {

// Takes linear time and does not recurse. Supports the field types of etcd's API: int64, uint64,
// uint32, bool, enum, string, bytes and messages. An error is InvalidArgument, and never quotes a
// value, which may be a password. Thread-safe.
absl::StatusOr<std::string> parse_json(const google::protobuf::Descriptor& type,
                                       std::string_view json);

}  // namespace keelson::gateway
