#include "shim/tracing/request_text.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "api/base/wire.h"
#include "api/proto/rpc.pb.h"

namespace keelson::tracing {

namespace {

using google::protobuf::FieldDescriptor;

std::string message_text(const google::protobuf::Descriptor& type, std::string_view bytes);

// `number` is the value of a varint, or the full length of `content`.
std::string field_text(const FieldDescriptor& field, uint64_t number, std::string_view content) {
  if (field.name() == "value") return "value_size:" + std::to_string(number);
  const std::string label = field.name() + ":";
  switch (field.type()) {
    case FieldDescriptor::TYPE_MESSAGE:
      return label + "<" + message_text(*field.message_type(), content) + ">";
    case FieldDescriptor::TYPE_BYTES:
      return label + '"' + absl::CHexEscape({content.data(), content.size()}) + '"';
    case FieldDescriptor::TYPE_BOOL:
      return label + (number != 0 ? "true" : "false");
    case FieldDescriptor::TYPE_ENUM:
      if (const auto* value = field.enum_type()->FindValueByNumber(static_cast<int>(number))) {
        return label + value->name();
      }
      [[fallthrough]];
    default:
      return label + std::to_string(static_cast<int64_t>(number));
  }
}

// Protobuf's own parser and printer cannot take a truncated message.
std::string message_text(const google::protobuf::Descriptor& type, std::string_view bytes) {
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(bytes.data()),
                                               static_cast<int>(bytes.size()));
  std::vector<std::string> fields;
  while (const uint32_t tag = input.ReadTag()) {
    const bool delimited = (tag & 7) == base::wire::kBytes;
    uint64_t number = 0;
    if ((!delimited && (tag & 7) != base::wire::kVarint) || !input.ReadVarint64(&number)) break;
    const uint64_t available = bytes.size() - static_cast<size_t>(input.CurrentPosition());
    std::string content;
    if (delimited) input.ReadString(&content, static_cast<int>(std::min(number, available)));
    if (const FieldDescriptor* field = type.FindFieldByNumber(static_cast<int>(tag >> 3))) {
      fields.push_back(field_text(*field, number, content));
    }
  }
  return absl::StrJoin(fields, " ");
}

}  // namespace

std::optional<std::string> request_text(std::string_view path, std::string_view prefix) {
  constexpr std::string_view kService = "/etcdserverpb.KV/";
  if (!path.starts_with(kService)) return std::nullopt;
  const auto* service = etcdserverpb::RangeRequest::descriptor()->file()->FindServiceByName("KV");
  const auto* method = service->FindMethodByName(std::string(path.substr(kService.size())));
  if (method == nullptr) return std::nullopt;
  return message_text(*method->input_type(), prefix);
}

}  // namespace keelson::tracing
