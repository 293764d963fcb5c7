// Prepares a client's message for a generated Protobuf class. Pure.
#pragma once

#include <string>
#include <string_view>

namespace google::protobuf {
class Descriptor;
}

namespace keelson::model {

// etcd reports invalid UTF-8 separately, but Protobuf does not say why parsing failed.
enum class Defect { kNone, kMalformed, kInvalidUtf8 };

// Appends the fields that `type` declares to `out`, and returns the first defect. C++ Protobuf
// would hold the others in about 30 times their size, and rejects some that etcd accepts. REQUIRES:
// `type` has no recursive, packed or fixed-width fields.
Defect copy_known_fields(std::string_view bytes, const google::protobuf::Descriptor& type,
                         std::string& out);

}  // namespace keelson::model
