#include "backends/engine/parse_row.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/unknown_field_set.h>

#include <string>
#include <utility>

#include "api/base/wire.h"

namespace keelson::engine {

namespace {

bool parse_all_fields(std::string_view bytes, google::protobuf::Message& out) {
  return std::in_range<int>(bytes.size()) &&
         out.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

// etcd commits unknown fields that C++ Protobuf rejects, such as one with a length padded beyond
// five bytes. Input that the reader cannot walk (it has a group, or is malformed) is returned as it
// is. REQUIRES: `type` is not recursive and has no packed or fixed-width fields.
std::string without_unknown_fields(std::string_view bytes,
                                   const google::protobuf::Descriptor& type) {
  using google::protobuf::FieldDescriptor;
  std::string out;
  base::wire::Reader reader(bytes);
  while (reader.next()) {
    const FieldDescriptor* field = type.FindFieldByNumber(static_cast<int>(reader.field()));
    if (field == nullptr) continue;
    if (reader.type() == base::wire::kVarint) {
      base::wire::append_uint_present(out, reader.field(), reader.uint());
    }
    if (reader.type() != base::wire::kBytes) continue;
    if (const google::protobuf::Descriptor* nested = field->message_type()) {
      base::wire::append_message(out, reader.field(),
                                 without_unknown_fields(reader.bytes(), *nested));
    } else {
      base::wire::append_message(out, reader.field(), reader.bytes());
    }
  }
  if (!reader.ok()) return std::string(bytes);
  return out;
}

}  // namespace

bool parse_message(std::string_view bytes, google::protobuf::Message& out) {
  return parse_all_fields(without_unknown_fields(bytes, *out.GetDescriptor()), out);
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
