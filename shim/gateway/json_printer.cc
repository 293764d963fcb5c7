#include "shim/gateway/json_printer.h"

#include <google/protobuf/wire_format_lite.h>

#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/base/check.h"

namespace keelson::gateway {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::internal::WireFormatLite;

bool print_varint(const FieldDescriptor& field, uint64_t value, std::string& out) {
  switch (field.type()) {
    case FieldDescriptor::TYPE_INT64:
      absl::StrAppend(&out, "\"", static_cast<int64_t>(value), "\"");
      return true;
    case FieldDescriptor::TYPE_UINT64:
      absl::StrAppend(&out, "\"", value, "\"");
      return true;
    case FieldDescriptor::TYPE_UINT32:
      absl::StrAppend(&out, static_cast<uint32_t>(value));
      return true;
    case FieldDescriptor::TYPE_BOOL:
      out += value != 0 ? "true" : "false";
      return true;
    case FieldDescriptor::TYPE_ENUM:
      if (const auto* named = field.enum_type()->FindValueByNumber(static_cast<int>(value))) {
        absl::StrAppend(&out, "\"", named->name(), "\"");
      } else {
        absl::StrAppend(&out, static_cast<int>(value));
      }
      return true;
    default:
      return false;
  }
}

}  // namespace

std::string quote_json(std::string_view text) {
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

int JsonPrinter::PayloadInput::Read(void* buffer, int size) {
  while (unread_.empty() && next_slice_ < payload_.tail.size()) {
    unread_ = payload_.tail[next_slice_++].bytes;
  }
  const size_t copied = unread_.copy(static_cast<char*>(buffer), size);
  unread_.remove_prefix(copied);
  return static_cast<int>(copied);
}

JsonPrinter::JsonPrinter(const google::protobuf::Descriptor& type, base::Payload message)
    : message_bytes_(message.size()), payload_(std::move(message)) {
  KEELSON_CHECK(message_bytes_ < INT32_MAX, "Protobuf reads less than 2 GiB");
  objects_.push_back({&type, input_.PushLimit(static_cast<int>(message_bytes_))});
}

absl::Status JsonPrinter::print(size_t min_bytes, std::string& out) {
  while (!done()) {
    if (input_.BytesUntilLimit() == 0) {
      close_object(out);
    } else if (out.size() >= min_bytes) {
      break;
    } else if (!print_field(out)) {
      return absl::InternalError("failed to convert a malformed " +
                                 objects_.back().type->full_name() + " to JSON");
    }
  }
  return absl::OkStatus();
}

bool JsonPrinter::print_field(std::string& out) {
  const uint32_t tag = input_.ReadTag();
  const FieldDescriptor* field =
      objects_.back().type->FindFieldByNumber(WireFormatLite::GetTagFieldNumber(tag));
  if (field == nullptr) return WireFormatLite::SkipField(&input_, tag);
  const WireFormatLite::WireType type = WireFormatLite::GetTagWireType(tag);
  const bool delimited = type == WireFormatLite::WIRETYPE_LENGTH_DELIMITED;
  if (!delimited && type != WireFormatLite::WIRETYPE_VARINT) return false;
  uint64_t value = 0;  // or the length
  if (!input_.ReadVarint64(&value)) return false;
  if (value == 0 && !field->is_repeated() && !field->has_presence()) return true;
  print_name(*field, out);
  return delimited ? print_delimited(*field, value, out) : print_varint(*field, value, out);
}

void JsonPrinter::print_name(const FieldDescriptor& field, std::string& out) {
  const FieldDescriptor* last = std::exchange(objects_.back().last_field, &field);
  const bool in_array = last != nullptr && last->is_repeated();
  if (in_array && last != &field) out += ']';
  out += last == nullptr ? '{' : ',';
  if (in_array && last == &field) return;
  absl::StrAppend(&out, "\"", field.name(), field.is_repeated() ? "\":[" : "\":");
}

bool JsonPrinter::print_delimited(const FieldDescriptor& field, uint64_t length, std::string& out) {
  if (length > static_cast<uint64_t>(input_.BytesUntilLimit())) return false;
  if (field.type() == FieldDescriptor::TYPE_MESSAGE) {
    objects_.push_back({field.message_type(), input_.PushLimit(static_cast<int>(length))});
    return true;
  }
  if (field.cpp_type() != FieldDescriptor::CPPTYPE_STRING) return false;
  if (!input_.ReadString(&value_, static_cast<int>(length))) return false;
  if (field.type() == FieldDescriptor::TYPE_STRING) {
    out += quote_json(value_);
  } else {
    absl::Base64Escape(value_, &base64_);
    absl::StrAppend(&out, "\"", base64_, "\"");
  }
  return true;
}

void JsonPrinter::close_object(std::string& out) {
  const Object& object = objects_.back();
  if (object.last_field == nullptr) {
    out += '{';
  } else if (object.last_field->is_repeated()) {
    out += ']';
  }
  out += '}';
  input_.PopLimit(object.outer_limit);
  objects_.pop_back();
}

}  // namespace keelson::gateway
