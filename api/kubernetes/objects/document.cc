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
#include "api/kubernetes/objects/protobuf_walk.h"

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

Field Field::of_protobuf(const KubeField& field, const WireField& stored) {
  Field out;
  out.present_ = true;
  out.message_ = field.message;
  out.bytes_ = stored.bytes;
  if (stored.type == base::wire::kVarint) out.number_ = stored.bits;
  return out;
}

void Field::for_each_protobuf_value(std::string_view name,
                                    absl::FunctionRef<void(const Field&)> visit) const {
  if (message_ == nullptr) return;
  const auto visit_all = [&](const KubeField& field, std::string_view message) {
    for_each_field(message, field.number,
                   [&](const WireField& stored) { visit(of_protobuf(field, stored)); });
  };
  // Unless the field is in an inlined message, the others need no look at the schema.
  const auto named = std::ranges::find(message_->fields, name, &KubeField::name);
  if (named != message_->fields.end()) return visit_all(*named, bytes_);
  if (std::ranges::none_of(message_->fields, &KubeField::inlined)) return;
  for_each_member(*message_, bytes_, [&](const ObjectMember& member) {
    if (member.field != nullptr && member.field->name == name)
      visit_all(*member.field, member.elements);
  });
}

Field Field::operator[](std::string_view name) const {
  if (json_ == nullptr) {
    Field last;
    for_each_protobuf_value(name, [&](const Field& value) { last = value; });
    return last;
  }
  const auto found = json_->find(name);
  return found == json_->end() ? Field() : of_json(*found);
}

std::vector<Field> Field::list(std::string_view name) const {
  std::vector<Field> out;
  if (json_ == nullptr) {
    for_each_protobuf_value(name, [&](const Field& element) { out.push_back(element); });
    return out;
  }
  const Field field = (*this)[name];
  if (!field.present_ || !field.json_->is_structured()) return out;
  for (const nlohmann::json& element : *field.json_) out.push_back(of_json(element));
  return out;
}

std::string Field::text_in(std::string_view name, std::string_view key) const {
  if (json_ != nullptr) return (*this)[name][key].text();
  std::string_view value;
  for_each_protobuf_value(name, [&](const Field& element) {
    if (const MapEntry entry = read_map_entry(element.bytes_); entry.key == key)
      value = entry.value.bytes;
  });
  return std::string(value);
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
  if (json_ == nullptr) return read_protobuf_time(bytes_);
  absl::Time out;
  if (!absl::ParseTime(absl::RFC3339_full, text(), &out, nullptr)) return std::nullopt;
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
