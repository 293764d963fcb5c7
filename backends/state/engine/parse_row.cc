#include "backends/state/engine/parse_row.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/unknown_field_set.h>

#include <string>
#include <utility>

#include "api/model/known_fields.h"

namespace keelson::engine {

namespace {

bool parse_all_fields(std::string_view bytes, google::protobuf::Message& out) {
  return std::in_range<int>(bytes.size()) &&
         out.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

}  // namespace

bool parse_message(std::string_view bytes, google::protobuf::Message& out) {
  std::string known;
  return model::copy_known_fields(bytes, *out.GetDescriptor(), known) == model::Defect::kNone &&
         parse_all_fields(known, out);
}

bool has_mistyped_field(const google::protobuf::Message& message) {
  const auto& unknown = message.GetReflection()->GetUnknownFields(message);
  for (int i = 0; i < unknown.field_count(); ++i) {
    if (message.GetDescriptor()->FindFieldByNumber(unknown.field(i).number()) != nullptr) {
      return true;
    }
  }
  return false;
}

bool parse_row(std::string_view bytes, google::protobuf::Message& out) {
  return parse_all_fields(bytes, out) && !has_mistyped_field(out);
}

absl::Status corrupt_row(backends::Bucket bucket, std::string_view cause) {
  return absl::DataLossError("corrupt row in bucket " + std::string(backends::bucket_name(bucket)) +
                             ": " + std::string(cause));
}

}  // namespace keelson::engine
