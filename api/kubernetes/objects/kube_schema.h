// The fields of the Protobuf messages of Kubernetes' built-in kinds, under the names that they have
// in JSON. Thread-safe; the results live until the process ends.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace keelson::kubernetes {

struct KubeMessage;

struct KubeField {
  enum class Shape : uint8_t { kSingle, kList, kMap };
  enum class Type : uint8_t {
    kString,
    kBytes,
    kBool,
    kInt,
    kDouble,
    kTime,
    kMicroTime,
    kIntOrString,
    kJson,  // a document in a bytes field
    kMessage,
  };

  uint32_t number = 0;
  std::string_view name;
  bool omit_zero = false;  // Protobuf encodes a zero or empty value that JSON leaves out
  Shape shape = Shape::kSingle;
  Type type = Type::kString;             // of each element, in a list or map
  const KubeMessage* message = nullptr;  // for kMessage

  // JSON shows the fields of this message among those of the enclosing one.
  bool inlined() const { return name.empty(); }
  // JSON shows this field in place of the enclosing message, such as the string of a Quantity.
  bool replaces_message() const { return name == "."; }
};

struct KubeMessage {
  std::vector<KubeField> fields;

  const KubeField* find(uint32_t number) const;  // null if unknown
};

// Of a kind that is not built in, only the metadata is known.
const KubeMessage& find_kube_kind(std::string_view api_version, std::string_view kind);

}  // namespace keelson::kubernetes
