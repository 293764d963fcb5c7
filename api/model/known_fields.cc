#include "api/model/known_fields.h"

#include <google/protobuf/descriptor.h>

#include "api/base/utf8.h"
#include "api/base/wire.h"
#include "api/model/message_fields.h"

namespace keelson::model {

Defect copy_known_fields(std::string_view bytes, const google::protobuf::Descriptor& type,
                         std::string& out) {
  using google::protobuf::FieldDescriptor;
  MessageFields fields(bytes);
  while (fields.next()) {
    const uint32_t number = fields.tag() >> 3;
    const FieldDescriptor* field = type.FindFieldByNumber(static_cast<int>(number));
    const bool delimited = field != nullptr && !FieldDescriptor::IsTypePackable(field->type());
    const uint32_t wire_type = delimited ? base::wire::kBytes : base::wire::kVarint;
    if (field == nullptr || (fields.tag() & 7) != wire_type) {
      if (!fields.skip()) return Defect::kMalformed;
    } else if (delimited) {
      std::string_view value;
      if (!fields.read(value)) return Defect::kMalformed;
      if (field->type() == FieldDescriptor::TYPE_STRING && !base::is_utf8(value)) {
        return Defect::kInvalidUtf8;
      }
      std::string nested;
      if (field->type() == FieldDescriptor::TYPE_MESSAGE) {
        const Defect defect = copy_known_fields(value, *field->message_type(), nested);
        if (defect != Defect::kNone) return defect;
        value = nested;
      }
      base::wire::append_message(out, number, value);
    } else {
      int64_t value = 0;
      if (!fields.read(value)) return Defect::kMalformed;
      base::wire::append_uint_present(out, number, static_cast<uint64_t>(value));
    }
  }
  return fields.ok() ? Defect::kNone : Defect::kMalformed;
}

}  // namespace keelson::model
