#include "api/kubernetes/objects/protobuf_walk.h"

#include "api/base/bytes.h"

namespace keelson::kubernetes {
namespace {

WireField current_field(base::wire::Reader& reader) {
  WireField field{reader.field(), reader.type(), 0, {}};
  if (field.type == base::wire::kBytes) field.bytes = reader.bytes();
  if (field.type == base::wire::kVarint) field.bits = reader.uint();
  if (field.type == base::wire::kFixed64) field.bits = reader.fixed64();
  if (field.type == base::wire::kFixed32) field.bits = base::load_le32(reader.end_of_field() - 4);
  return field;
}

void skip_to_last_element(base::wire::Reader& reader) {
  for (base::wire::Reader ahead = reader; ahead.next() && ahead.field() == reader.field();)
    reader = ahead;
}

}  // namespace

bool WireField::holds_message() const {
  base::wire::Reader reader(bytes);
  while (reader.next()) {
  }
  return type == base::wire::kBytes && reader.ok();
}

void for_each_field(std::string_view message, uint32_t number,
                    absl::FunctionRef<void(const WireField&)> visit) {
  for (base::wire::Reader reader(message); reader.next();) {
    if (number == kAnyField || reader.field() == number) visit(current_field(reader));
  }
}

WireField last_field(std::string_view message, uint32_t number) {
  WireField last;
  for_each_field(message, number, [&](const WireField& field) { last = field; });
  return last;
}

// No message inlines itself, so the schema bounds the recursion.
void for_each_member(const KubeMessage& schema, std::string_view message,
                     absl::FunctionRef<void(const ObjectMember&)> visit) {
  const char* start = message.data();
  for (base::wire::Reader reader(message); reader.next(); start = reader.end_of_field()) {
    const WireField first = current_field(reader);
    const KubeField* field = schema.find(first.number);
    if (field != nullptr && field->inlined()) {
      if (first.holds_message()) {
        for_each_member(*field->message, first.bytes, visit);
        continue;
      }
      field = nullptr;
    }
    if (field != nullptr && field->shape != KubeField::Shape::kSingle) skip_to_last_element(reader);
    visit({field, first, {start, reader.end_of_field()}});
  }
}

MapEntry read_map_entry(std::string_view element) {
  constexpr uint32_t kKey = 1, kValue = 2;
  MapEntry entry;
  for_each_field(element, kAnyField, [&](const WireField& field) {
    if (field.number == kKey) entry.key = field.bytes;
    if (field.number == kValue) entry.value = field;
  });
  return entry;
}

std::optional<absl::Time> read_protobuf_time(std::string_view message) {
  constexpr uint32_t kSeconds = 1, kNanos = 2;
  std::optional<absl::Time> time;
  base::wire::Reader reader(message);
  while (reader.next()) {
    const absl::Time so_far = time.value_or(absl::UnixEpoch());
    if (reader.field() == kSeconds) time = so_far + absl::Seconds(reader.integer());
    if (reader.field() == kNanos) time = so_far + absl::Nanoseconds(reader.integer());
  }
  return reader.ok() ? time : std::nullopt;
}

}  // namespace keelson::kubernetes
