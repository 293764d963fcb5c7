#include "api/kubernetes/objects/protobuf_edit.h"

#include <algorithm>

#include "api/base/check.h"
#include "api/base/wire.h"
#include "api/kubernetes/envelope.h"

namespace keelson::kubernetes {
namespace {

std::string with_field(std::string_view message, uint32_t number, std::string_view content) {
  std::string out = without_fields(message, {number});
  base::wire::append_message(out, number, content);
  return out;
}

}  // namespace

std::string without_fields(std::string_view message, std::initializer_list<uint32_t> numbers) {
  std::string out;
  const char* start = message.data();
  for (base::wire::Reader reader(message); reader.next(); start = reader.end_of_field()) {
    if (std::ranges::count(numbers, reader.field()) == 0) out.append(start, reader.end_of_field());
  }
  return out;
}

std::string with_object_field(std::string_view value, uint32_t number, std::string_view content) {
  constexpr size_t kMagicBytes = 4;
  constexpr uint32_t kEnvelopeObject = 2;
  const std::optional<Envelope> envelope = parse_envelope(value);
  KEELSON_CHECK(envelope.has_value(), "the value is in Protobuf");
  const std::string object = with_field(envelope->object, number, content);
  return std::string(value.substr(0, kMagicBytes)) +
         with_field(value.substr(kMagicBytes), kEnvelopeObject, object);
}

}  // namespace keelson::kubernetes
