#include "shim/gateway/json_parser.h"

#include <algorithm>
#include <bitset>
#include <cmath>
#include <cstdint>
#include <iterator>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/base/text.h"
#include "api/base/wire.h"
#include "api/model/message_fields.h"

namespace keelson::gateway {
namespace {

namespace wire = base::wire;
using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

// An integer may be written as 10.0 or 1e3. This type holds all 64-bit integers exactly.
using Number = long double;
static_assert(std::numeric_limits<Number>::digits >= 64);

std::optional<Number> parse_number(const std::string& text) {
  const std::optional<Number> number = base::parse_number<Number>(text);
  return number && nlohmann::json::accept(text) ? number : std::nullopt;
}

template <class Integer>
std::optional<uint64_t> to_varint(Number number) {
  using Limits = std::numeric_limits<Integer>;
  if (number < Limits::min() || number > Limits::max() || number != std::trunc(number)) return {};
  return static_cast<uint64_t>(static_cast<Integer>(number));
}

// Either alphabet, with or without padding and line breaks.
bool decode_base64(const std::string& text, std::string& out) {
  // Abseil tolerates these, but they suggest that the client forgot to encode the value.
  for (const char c : {' ', '\t', '\v', '\f', '.', '\0'}) {
    if (text.find(c) != std::string::npos) return false;
  }
  return absl::Base64Unescape(text, &out) || absl::WebSafeBase64Unescape(text, &out);
}

const FieldDescriptor* find_field(const Descriptor& type, const std::string& name) {
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor* field = type.field(i);
    if (field->name() == name || field->json_name() == name) return field;
  }
  return nullptr;
}

// Writes nested messages. Their lengths are inserted at the end, so that each byte is copied once
// rather than once per level.
class NestedWriter {
 public:
  std::string& bytes() { return bytes_; }

  void begin_message(uint32_t field) {
    wire::append_tag(bytes_, field, wire::kBytes);
    open_.emplace_back(lengths_.size(), final_size());
    lengths_.push_back({bytes_.size(), 0});
  }

  void end_message() {
    const auto [index, start] = open_.back();
    open_.pop_back();
    lengths_[index].value = final_size() - start;
    length_bytes_ += wire::varint_size(lengths_[index].value);
  }

  std::string finish() const {
    std::string out;
    out.reserve(final_size());
    size_t copied = 0;
    for (const Length& length : lengths_) {
      out.append(bytes_, copied, length.offset - copied);
      wire::append_varint(out, length.value);
      copied = length.offset;
    }
    out.append(bytes_, copied);
    return out;
  }

 private:
  struct Length {
    size_t offset, value;
  };

  size_t final_size() const { return bytes_.size() + length_bytes_; }

  std::string bytes_;
  std::vector<Length> lengths_;
  std::vector<std::pair<size_t, size_t>> open_;  // index in lengths_, final_size() at the start
  size_t length_bytes_ = 0;
};

// REQUIRES: the document is an object. A method that returns false has set the error.
class MessageBuilder final : public nlohmann::json::json_sax_t {
 public:
  explicit MessageBuilder(const Descriptor& type) : root_(type) {}
  std::string message() const { return writer_.finish(); }
  const std::string& error() const { return error_; }

  bool null() override { return skipping() || !top().in_array || invalid_value(); }
  bool number_integer(int64_t value) override { return number(value); }
  bool number_unsigned(uint64_t value) override { return number(value); }
  bool number_float(double, const std::string& text) override { return number(parse_number(text)); }
  bool binary(binary_t&) override { return fail("JSON has no binary values"); }

  bool boolean(bool value) override {
    if (skipping()) return true;
    return field().type() == FieldDescriptor::TYPE_BOOL ? write_varint(value) : invalid_value();
  }

  bool string(std::string& text) override {
    if (skipping()) return true;
    switch (field().type()) {
      case FieldDescriptor::TYPE_STRING:
        return write_bytes(text);
      case FieldDescriptor::TYPE_BYTES: {
        std::string bytes;
        return decode_base64(text, bytes) ? write_bytes(bytes) : invalid_value();
      }
      case FieldDescriptor::TYPE_ENUM: {
        const auto* value = field().enum_type()->FindValueByName(text);
        return value != nullptr ? number(value->number()) : begin_value();  // unknown: discarded
      }
      default:
        return number(parse_number(text));
    }
  }

  bool key(std::string& name) override {
    if (skipped_depth_ > 0) return true;
    top().field = find_field(*top().type, name);
    if (skipping() || mark(top().seen_fields, field().index())) return true;
    return fail(absl::StrCat("duplicate field \"", name, "\""));
  }

  bool start_object(size_t) override {
    const Descriptor* type = &root_;
    if (!objects_.empty()) {
      if (skipping()) return skip(1);
      type = field().message_type();
      if (type == nullptr) return invalid_value();
      // The services would report this as an internal error in the wire format.
      if (std::ssize(objects_) > model::kMaxMessageDepth) {
        return fail(absl::StrCat("the JSON request exceeded max depth: it has more than ",
                                 model::kMaxMessageDepth, " levels of nested messages"));
      }
      if (!begin_value()) return false;
      writer_.begin_message(field().number());
    }
    objects_.push_back({type});
    return true;
  }

  bool end_object() override {
    if (skipped_depth_ > 0) return skip(-1);
    objects_.pop_back();
    if (!objects_.empty()) writer_.end_message();
    return true;
  }

  bool start_array(size_t) override {
    if (skipping()) return skip(1);
    if (!field().is_repeated() || top().in_array) return invalid_value();
    top().in_array = true;
    return true;
  }

  bool end_array() override {
    if (skipped_depth_ > 0) return skip(-1);
    top().in_array = false;
    return true;
  }

  bool parse_error(size_t offset, const std::string&,
                   const nlohmann::json::exception& error) override {
    // The library's text is "... - REASON; last read: INPUT".
    const std::string text = error.what();
    const size_t dash = text.find(" - ");
    const std::string reason =
        dash == std::string::npos ? "number out of range" : text.substr(dash + 3);
    return fail(absl::StrCat("invalid JSON at byte ", offset, ": ",
                             reason.substr(0, reason.find("; last read"))));
  }

 private:
  using IndexSet = std::bitset<64>;  // the API's messages have far fewer fields

  struct Object {
    const Descriptor* type;
    const FieldDescriptor* field = nullptr;  // of the last key; null if that is unknown
    bool in_array = false;
    IndexSet seen_fields = {}, seen_oneofs = {};
  };

  // False if `index` was in the set already.
  static bool mark(IndexSet& set, int index) {
    const bool is_new = !set.test(index);
    set.set(index);
    return is_new;
  }

  Object& top() { return objects_.back(); }
  const FieldDescriptor& field() { return *top().field; }
  bool skipping() { return top().field == nullptr; }
  bool keeps_default() { return field().is_repeated() || field().has_presence(); }

  bool skip(int levels) {
    skipped_depth_ += levels;
    return true;
  }

  bool number(std::optional<Number> value) {
    if (skipping()) return true;
    if (!value) return invalid_value();
    switch (field().type()) {
      case FieldDescriptor::TYPE_INT64:
        return write_varint(to_varint<int64_t>(*value));
      case FieldDescriptor::TYPE_UINT64:
        return write_varint(to_varint<uint64_t>(*value));
      case FieldDescriptor::TYPE_UINT32:
        return write_varint(to_varint<uint32_t>(*value));
      case FieldDescriptor::TYPE_ENUM:
        return write_varint(to_varint<int32_t>(*value));
      default:
        return invalid_value();
    }
  }

  bool begin_value() {
    if (field().is_repeated() && !top().in_array) return invalid_value();
    const auto* oneof = field().containing_oneof();
    if (oneof == nullptr || mark(top().seen_oneofs, oneof->index())) return true;
    return fail(absl::StrCat("error parsing \"", field().name(), "\", oneof ", oneof->full_name(),
                             " is already set"));
  }

  bool write_varint(std::optional<uint64_t> value) {
    if (!value) return invalid_value();
    if (!begin_value()) return false;
    if (*value != 0 || keeps_default()) {
      wire::append_uint_present(writer_.bytes(), field().number(), *value);
    }
    return true;
  }

  bool write_bytes(std::string_view value) {
    if (!begin_value()) return false;
    if (!value.empty() || keeps_default()) {
      wire::append_message(writer_.bytes(), field().number(), value);
    }
    return true;
  }

  bool invalid_value() {
    const char* hint = "";
    if (field().type() == FieldDescriptor::TYPE_BYTES) hint = ": expected a base64 string";
    if (field().is_repeated() && !top().in_array) hint = ": expected an array";
    return fail(
        absl::StrCat("invalid value for ", field().type_name(), " field ", field().name(), hint));
  }

  bool fail(std::string error) {
    error_ = std::move(error);
    return false;
  }

  const Descriptor& root_;
  NestedWriter writer_;
  std::vector<Object> objects_;
  int skipped_depth_ = 0;  // within the value of an unknown field
  std::string error_;
};

}  // namespace

absl::StatusOr<std::string> parse_json(const Descriptor& type, std::string_view json) {
  if (!json.starts_with('{')) return absl::InvalidArgumentError("a request must be a JSON object");
  MessageBuilder builder(type);
  if (!nlohmann::json::sax_parse(json, &builder))
    return absl::InvalidArgumentError(builder.error());
  return builder.message();
}

}  // namespace keelson::gateway
