#include "shim/rpc/typed_method.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include "api/base/utf8.h"
#include "api/base/wire.h"
#include "api/model/message_fields.h"
#include "shim/rpc/answer.h"

namespace keelson::rpc {

namespace {

// Whether the first defect in `bytes` is invalid UTF-8: etcd reports that separately, but C++
// Protobuf does not say why parsing failed. Requests have string fields only at the top level.
bool has_invalid_utf8(std::string_view bytes, const google::protobuf::Descriptor& type) {
  using google::protobuf::FieldDescriptor;
  model::MessageFields fields(bytes);
  while (fields.next()) {
    const FieldDescriptor* field = type.FindFieldByNumber(static_cast<int>(fields.tag() >> 3));
    const bool is_string = field != nullptr && field->type() == FieldDescriptor::TYPE_STRING &&
                           (fields.tag() & 7) == base::wire::kBytes;
    std::string_view text;
    if (!(is_string ? fields.read(text) : fields.skip(0))) return false;
    if (!base::is_utf8(text)) return true;
  }
  return false;
}

}  // namespace

bool parse_request(transport::Call& call, MethodKind kind, std::string_view bytes,
                   google::protobuf::Message& request) {
  const bool unary = kind == MethodKind::kUnary;
  if (has_invalid_utf8(bytes, *request.GetDescriptor())) {
    fail(call, unary ? model::Error::kRequestNotUtf8 : model::Error::kMessageNotUtf8);
    return false;
  }
  if (!std::in_range<int>(bytes.size()) ||
      !request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    fail(call, unary ? model::Error::kMalformedRequest : model::Error::kMalformedMessage);
    return false;
  }
  return true;
}

void respond(transport::Call& call, const google::protobuf::Message& response) {
  answer_bytes(call, response.SerializeAsString());
}

}  // namespace keelson::rpc
