#include "api/kubernetes/objects/kube_schema.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/base/check.h"

namespace keelson::kubernetes {
namespace {

// A message's name is "API_VERSION.TYPE". Each field is " NUMBER:NAME", then "?" for omit_zero,
// then "=TYPE" unless it is a string. "[]" before a type makes a list, and "{}" a map. A type from
// the message's own API version is given without that.
struct SchemaRow {
  const char *name, *fields;
};

constexpr const char* kUnknownKind = "meta.Unknown";
constexpr SchemaRow kSchemaRows[] = {
    {kUnknownKind, " 1:metadata=ObjectMeta"},
#include "api/kubernetes/objects/kube_messages.inc"
};

constexpr std::pair<std::string_view, KubeField::Type> kScalarTypes[] = {
    {"", KubeField::Type::kString},
    {"string", KubeField::Type::kString},
    {"bytes", KubeField::Type::kBytes},
    {"bool", KubeField::Type::kBool},
    {"int", KubeField::Type::kInt},
    {"double", KubeField::Type::kDouble},
    {"time", KubeField::Type::kTime},
    {"microtime", KubeField::Type::kMicroTime},
    {"intorstring", KubeField::Type::kIntOrString},
    {"json", KubeField::Type::kJson}};

using KubeMessages = std::map<std::string_view, KubeMessage>;

KubeField parse_kube_field(absl::string_view text, std::string_view owner,
                           const KubeMessages& messages) {
  using Halves = std::pair<absl::string_view, absl::string_view>;
  const Halves numbered = absl::StrSplit(text, ':');
  auto [name, type] = Halves(absl::StrSplit(numbered.second, '='));
  KubeField field;
  KEELSON_CHECK(absl::SimpleAtoi(numbered.first, &field.number), "a field has a number");
  field.omit_zero = absl::ConsumeSuffix(&name, "?");
  field.name = {name.data(), name.size()};
  if (absl::ConsumePrefix(&type, "[]")) field.shape = KubeField::Shape::kList;
  if (absl::ConsumePrefix(&type, "{}")) field.shape = KubeField::Shape::kMap;
  std::string type_name(type);
  for (const auto& [scalar_name, scalar] : kScalarTypes) {
    if (type_name != scalar_name) continue;
    field.type = scalar;
    return field;
  }
  if (type_name.find('.') == std::string::npos)
    type_name.insert(0, owner.substr(0, owner.rfind('.') + 1));
  const auto message = messages.find(type_name);
  KEELSON_CHECK(message != messages.end(), "the table has each message that it refers to");
  field.type = KubeField::Type::kMessage;
  field.message = &message->second;
  return field;
}

KubeMessages parse_kube_messages() {
  KubeMessages messages;
  for (const SchemaRow& row : kSchemaRows) messages.try_emplace(row.name);
  for (const SchemaRow& row : kSchemaRows) {
    for (const absl::string_view field : absl::StrSplit(row.fields, ' ', absl::SkipEmpty()))
      messages[row.name].fields.push_back(parse_kube_field(field, row.name, messages));
  }
  return messages;  // moving a map keeps the addresses of its values
}

}  // namespace

const KubeField* KubeMessage::find(uint32_t number) const {
  // Most messages number their fields in order.
  const size_t usual_index = number - 1;
  if (usual_index < fields.size() && fields[usual_index].number == number)
    return &fields[usual_index];
  const auto found = std::ranges::find(fields, number, &KubeField::number);
  return found == fields.end() ? nullptr : &*found;
}

const KubeMessage& find_kube_kind(std::string_view api_version, std::string_view kind) {
  static const KubeMessages messages = parse_kube_messages();
  const auto found = messages.find(std::string(api_version).append(".").append(kind));
  return found == messages.end() ? messages.at(kUnknownKind) : found->second;
}

}  // namespace keelson::kubernetes
