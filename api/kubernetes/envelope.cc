#include "api/kubernetes/envelope.h"

#include <string>

#include "api/base/wire.h"
#include "api/kubernetes/compression.h"

namespace keelson::kubernetes {
namespace {

// The last length-delimited field of this number, or "".
std::string_view bytes_field(std::string_view message, uint32_t number) {
  std::string_view found;
  for (base::wire::Reader reader(message); reader.next();) {
    if (reader.field() == number && reader.type() == base::wire::kBytes) found = reader.bytes();
  }
  return found;
}

}  // namespace

std::optional<Envelope> parse_envelope(std::string_view value) {
  constexpr std::string_view kMagic("k8s\0", 4);
  if (!value.starts_with(kMagic)) return std::nullopt;
  value.remove_prefix(kMagic.size());
  const std::string_view type = bytes_field(value, 1);
  return Envelope{bytes_field(type, 1), bytes_field(type, 2), bytes_field(value, 2)};
}

bool is_terminating(std::string_view stored) {
  constexpr uint32_t kMetadata = 1, kDeletionTimestamp = 9;
  std::string buffer;
  const std::string_view value = decompress(stored, buffer).value_or("");
  if (const std::optional<Envelope> envelope = parse_envelope(value))
    return !bytes_field(bytes_field(envelope->object, kMetadata), kDeletionTimestamp).empty();
  return value.find(value.starts_with('{') ? R"("deletionTimestamp":")" : "deletionTimestamp") !=
         std::string_view::npos;
}

}  // namespace keelson::kubernetes
