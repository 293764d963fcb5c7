#include "shim/rpc/typed_method.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include "api/base/utf8.h"
#include "api/base/wire.h"
#include "api/model/message_fields.h"
#include "shim/rpc/answer.h"

namespace keelson::rpc {

namespace {

enum class Defect { kNone, kMalformed, kInvalidUtf8 };

// Copies the fields that `type` declares, because Protobuf would hold the others in about 30 times
// their size. Returns the first defect: etcd reports invalid UTF-8 separately, but Protobuf does
// not say why parsing failed. Requests have no recursive, packed or fixed-width fields.
Defect copy_known_fields(std::string_view bytes, const google::protobuf::Descriptor& type,
                         std::string& out) {
  using google::protobuf::FieldDescriptor;
  model::MessageFields fields(bytes);
  while (fields.next()) {
    const uint32_t number = fields.tag() >> 3;
    const FieldDescriptor* field = type.FindFieldByNumber(static_cast<int>(number));
    const bool delimited = field != nullptr && !FieldDescriptor::IsTypePackable(field->type());
    const uint32_t wire_type = delimited ? base::wire::kBytes : base::wire::kVarint;
    if (field == nullptr || (fields.tag() & 7) != wire_type) {
      if (!fields.skip(0)) return Defect::kMalformed;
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

}  // namespace

bool parse_request(transport::Call& call, MethodKind kind, std::string_view bytes,
                   google::protobuf::Message& request) {
  const bool unary = kind == MethodKind::kUnary;
  std::string known;
  const Defect defect = copy_known_fields(bytes, *request.GetDescriptor(), known);
  if (defect == Defect::kInvalidUtf8) {
    fail(call, unary ? model::Error::kRequestNotUtf8 : model::Error::kMessageNotUtf8);
    return false;
  }
  if (defect == Defect::kMalformed || !std::in_range<int>(known.size()) ||
      !request.ParseFromString(known)) {
    fail(call, unary ? model::Error::kMalformedRequest : model::Error::kMalformedMessage);
    return false;
  }
  return true;
}

void respond(transport::Call& call, const google::protobuf::Message& response) {
  answer_bytes(call, response.SerializeAsString());
}

}  // namespace keelson::rpc
