#include "api/kubernetes/objects/node_ports.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "api/base/wire.h"
#include "api/kubernetes/compression.h"
#include "api/kubernetes/envelope.h"
#include "api/kubernetes/objects/protobuf_edit.h"

namespace keelson::kubernetes {
namespace {

constexpr uint32_t kRangeField = 2, kBitmapField = 3;

struct PortAllocation {
  int64_t first = 0, last = 0;
  std::string bitmap;  // a big-endian number, whose lowest bit stands for `first`
};

std::optional<PortAllocation> read_allocation(std::string_view value) {
  constexpr int64_t kHighestPort = 65535;
  const std::optional<Envelope> envelope = parse_envelope(value);
  if (!envelope || envelope->kind != "RangeAllocation") return std::nullopt;
  PortAllocation out;
  std::string range;  // such as "30000-32767"
  base::wire::Reader reader(envelope->object);
  while (reader.next()) {
    if (reader.field() == kRangeField) range = reader.bytes();
    if (reader.field() == kBitmapField) out.bitmap = reader.bytes();
  }
  const std::pair<std::string, std::string> ends = absl::StrSplit(range, '-');
  const bool is_parsed = reader.ok() && absl::SimpleAtoi(ends.first, &out.first) &&
                         absl::SimpleAtoi(ends.second, &out.last);
  if (!is_parsed || out.last > kHighestPort) return std::nullopt;
  return out;
}

void set_bit(std::string& number, size_t bit) {
  const size_t bytes = bit / 8 + 1;
  if (number.size() < bytes) number.insert(0, bytes - number.size(), '\0');
  char& byte = number[number.size() - bytes];
  byte = static_cast<char>(byte | 1 << bit % 8);
}

}  // namespace

std::optional<std::string> take_node_ports(std::string_view stored,
                                           std::span<const int64_t> ports) {
  std::string buffer;
  const std::string_view value = decompress(stored, buffer).value_or("");
  const std::optional<PortAllocation> allocation = read_allocation(value);
  if (!allocation) return std::nullopt;
  std::string bitmap = allocation->bitmap;
  for (const int64_t port : ports) {
    if (allocation->first <= port && port <= allocation->last)
      set_bit(bitmap, port - allocation->first);
  }
  if (bitmap == allocation->bitmap) return std::string(stored);
  return with_object_field(value, kBitmapField, bitmap);
}

}  // namespace keelson::kubernetes
