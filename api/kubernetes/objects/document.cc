#include "api/kubernetes/objects/document.h"

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/hash/hash.h"
#include "api/base/wire.h"
#include "api/kubernetes/compression.h"
#include "api/kubernetes/envelope.h"
#include "api/kubernetes/objects/cbor.h"
#include "api/kubernetes/objects/kube_schema.h"

namespace keelson::kubernetes {
namespace {

bool nests_too_deeply(std::string_view json) {
  size_t depth = 0;
  bool in_string = false;
  for (size_t i = 0; i < json.size() && depth <= kMaxDocumentDepth; ++i) {
    const char c = json[i];
    if (c == '\\') ++i;
    if (c == '"') in_string = !in_string;
    if (in_string) continue;
    if (c == '{' || c == '[') ++depth;
    if ((c == '}' || c == ']') && depth > 0) --depth;
  }
  return depth > kMaxDocumentDepth;
}

uint64_t add_to_digest(uint64_t digest, std::string_view bytes) {
  return absl::HashOf(digest, std::hash<std::string_view>()(bytes));
}

}  // namespace

Field Field::of_json(const nlohmann::json& json) {
  Field out;
  out.present_ = !json.is_null();
  out.json_ = &json;
  return out;
}

std::vector<Field> Field::protobuf_values(const KubeField& field) const {
  std::vector<Field> out;
  for (base::wire::Reader reader(bytes_); reader.next();) {
    if (reader.field() != field.number) continue;
    Field& value = out.emplace_back();
    value.present_ = true;
    value.message_ = field.message;
    if (reader.type() == base::wire::kBytes) value.bytes_ = reader.bytes();
    if (reader.type() == base::wire::kVarint) value.number_ = reader.uint();
  }
  return out;
}

std::vector<Field> Field::protobuf_values(std::string_view name) const {
  if (message_ == nullptr) return {};
  const auto named = std::ranges::find(message_->fields, name, &KubeField::name);
  if (named != message_->fields.end()) return protobuf_values(*named);
  for (const KubeField& field : message_->fields) {
    if (!field.inlined()) continue;
    for (const Field& inlined : protobuf_values(field)) {
      if (std::vector<Field> found = inlined.protobuf_values(name); !found.empty()) return found;
    }
  }
  return {};
}

Field Field::operator[](std::string_view name) const {
  if (json_ == nullptr) {
    const std::vector<Field> values = protobuf_values(name);
    return values.empty() ? Field() : values.back();
  }
  const auto found = json_->find(name);
  return found == json_->end() ? Field() : of_json(*found);
}

std::vector<Field> Field::list(std::string_view name) const {
  if (json_ == nullptr) return protobuf_values(name);
  const Field field = (*this)[name];
  std::vector<Field> out;
  if (!field.present_ || !field.json_->is_structured()) return out;
  for (const nlohmann::json& element : *field.json_) out.push_back(of_json(element));
  return out;
}

std::string Field::text_in(std::string_view name, std::string_view key) const {
  constexpr uint32_t kKey = 1, kValue = 2;
  if (json_ != nullptr) return (*this)[name][key].text();
  for (const Field& entry : protobuf_values(name)) {
    std::string_view entry_key, value;
    for (base::wire::Reader reader(entry.bytes_); reader.next();) {
      if (reader.type() != base::wire::kBytes) continue;
      if (reader.field() == kKey) entry_key = reader.bytes();
      if (reader.field() == kValue) value = reader.bytes();
    }
    if (entry_key == key) return std::string(value);
  }
  return "";
}

std::string Field::text() const {
  if (json_ == nullptr) return std::string(bytes_);
  return json_->is_string() ? json_->get<std::string>() : "";
}

int64_t Field::integer() const {
  if (json_ == nullptr) return static_cast<int64_t>(number_);
  return json_->is_number_integer() ? json_->get<int64_t>() : 0;
}

bool Field::boolean() const {
  return json_ == nullptr ? number_ != 0 : *json_ == true;
}

std::optional<absl::Time> Field::time() const {
  constexpr uint32_t kSeconds = 1, kNanos = 2;
  absl::Time out = absl::UnixEpoch();
  if (json_ != nullptr) {
    if (!absl::ParseTime(absl::RFC3339_full, text(), &out, nullptr)) return std::nullopt;
    return out;
  }
  if (bytes_.empty()) return std::nullopt;
  for (base::wire::Reader reader(bytes_); reader.next();) {
    if (reader.field() == kSeconds) out += absl::Seconds(reader.integer());
    if (reader.field() == kNanos) out += absl::Nanoseconds(reader.integer());
  }
  return out;
}

uint64_t Field::digest(std::initializer_list<std::string_view> except) const {
  const auto counts = [&](std::string_view name) { return std::ranges::count(except, name) == 0; };
  uint64_t out = 0;
  if (json_ != nullptr) {
    for (const auto& [name, value] : json_->items()) {
      if (!counts(name)) continue;
      out = add_to_digest(out, name);
      out =
          add_to_digest(out, value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
    }
    return out;
  }
  const char* start = bytes_.data();
  for (base::wire::Reader reader(bytes_); reader.next(); start = reader.end_of_field()) {
    const KubeField* field = message_ == nullptr ? nullptr : message_->find(reader.field());
    if (field == nullptr || counts(field->name))
      out = add_to_digest(out, {start, reader.end_of_field()});
  }
  return out;
}

Document::Document(std::string_view stored) {
  const std::string_view value = decompress(stored, decompressed_).value_or("");
  Field root;
  if (const std::optional<Envelope> envelope = parse_envelope(value)) {
    api_version_ = envelope->api_version;
    kind_ = envelope->kind;
    root.present_ = true;
    root.message_ = &find_kube_kind(api_version_, kind_);
    root.bytes_ = envelope->object;
  } else if (json_ = parse_json_or_cbor(value); json_ != nullptr) {
    root = Field::of_json(*json_);
    api_version_ = root["apiVersion"].text();
    kind_ = root["kind"].text();
  }
  if (!kind_.empty() && root["metadata"].present()) {
    root_ = root;
  } else {
    kind_.clear();
  }
}

Document::~Document() = default;

std::unique_ptr<nlohmann::json> parse_json_or_cbor(std::string_view value) {
  std::optional<nlohmann::json> document = parse_cbor(value);
  if (value.starts_with('{') && !nests_too_deeply(value))
    document = nlohmann::json::parse(value, nullptr, false);
  if (!document || !document->is_object()) return nullptr;
  return std::make_unique<nlohmann::json>(*std::move(document));
}

}  // namespace keelson::kubernetes
