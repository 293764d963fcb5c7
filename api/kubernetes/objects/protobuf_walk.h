// The walk over a Kubernetes object in Protobuf, for those who look up fields and those who print
// them all. Pure, and safe for arbitrary input: a malformed message ends at its last whole field.
// Results point into the input.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "api/base/wire.h"
#include "api/kubernetes/objects/kube_schema.h"

namespace keelson::kubernetes {

// A field as it is encoded. Each element of a list or map is one.
struct WireField {
  uint32_t number = 0;  // 0: absent
  base::wire::Type type = base::wire::kBytes;
  uint64_t bits = 0;       // unless the type is kBytes
  std::string_view bytes;  // if it is

  bool is_zero() const { return bits == 0 && bytes.empty(); }
  int64_t integer() const { return static_cast<int64_t>(bits); }
  // Whether the bytes are a well-formed message. The fields inside its fields are not checked.
  bool holds_message() const;
};

inline constexpr uint32_t kAnyField = 0;

// The fields of this number, in their order.
void for_each_field(std::string_view message, uint32_t number,
                    absl::FunctionRef<void(const WireField&)> visit);
// If a single field is encoded several times, the last counts.
WireField last_field(std::string_view message, uint32_t number);

// What JSON shows under one name: a single field, or the adjacent elements of a list or map.
struct ObjectMember {
  const KubeField* field = nullptr;  // null if the schema does not know it
  WireField first;
  std::string_view elements;  // all of them, as a message
};

// In the order of the encoding, and with the members of inlined messages in their place.
void for_each_member(const KubeMessage& schema, std::string_view message,
                     absl::FunctionRef<void(const ObjectMember&)> visit);

struct MapEntry {
  std::string_view key;
  WireField value;
};
MapEntry read_map_entry(std::string_view element);

// A metav1.Time or MicroTime. Empty if it is unset, or is another message.
std::optional<absl::Time> read_protobuf_time(std::string_view message);

}  // namespace keelson::kubernetes
