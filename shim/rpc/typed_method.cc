#include "shim/rpc/typed_method.h"

#include <google/protobuf/message.h>

#include "api/model/known_fields.h"
#include "shim/rpc/answer.h"

namespace keelson::rpc {

using model::Defect;

bool parse_request(transport::Call& call, MethodKind kind, std::string_view bytes,
                   google::protobuf::Message& request) {
  const bool unary = kind == MethodKind::kUnary;
  std::string known;
  const Defect defect = model::copy_known_fields(bytes, *request.GetDescriptor(), known);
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
