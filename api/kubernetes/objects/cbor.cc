#include "api/kubernetes/objects/cbor.h"

#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

namespace keelson::kubernetes {
namespace {

using Json = nlohmann::json;

// RFC 8949, appendix D. JSON has no number that is not finite.
std::optional<Json> half_float(uint64_t bits) {
  const int exponent = static_cast<int>(bits >> 10 & 0x1f);
  const auto fraction = static_cast<double>(bits & 0x3ff);
  if (exponent == 0x1f) return std::nullopt;
  const double size =
      exponent == 0 ? std::ldexp(fraction, -24) : std::ldexp(fraction + 1024, exponent - 25);
  return Json((bits & 0x8000) != 0 ? -size : size);
}

// Not nlohmann's reader, which rejects the byte strings that Kubernetes writes for all text.
// Kubernetes writes no item of indefinite length.
class CborReader {
 public:
  explicit CborReader(std::string_view bytes) : rest_(bytes) {}

  bool at_end() const { return rest_.empty(); }

  std::optional<Json> item(size_t depth) {
    const std::optional<Head> head = take_head();
    if (!head || depth > kMaxDocumentDepth) return std::nullopt;
    switch (head->type) {
      case Type::kUnsigned:
        return Json(head->argument);
      case Type::kNegative:
        if (head->argument > std::numeric_limits<int64_t>::max()) return std::nullopt;
        return Json(-1 - static_cast<int64_t>(head->argument));
      case Type::kBytes:
      case Type::kText:
        return text(head->argument);
      case Type::kArray:
        return array(head->argument, depth);
      case Type::kMap:
        return map(head->argument, depth);
      case Type::kTag:
        return item(depth + 1);
      case Type::kSimple:
        break;
    }
    return simple(*head);
  }

 private:
  enum class Type : uint8_t { kUnsigned, kNegative, kBytes, kText, kArray, kMap, kTag, kSimple };
  struct Head {
    Type type = Type::kUnsigned;
    uint8_t info = 0;  // the low five bits of the first byte
    uint64_t argument = 0;
  };

  std::optional<Head> take_head() {
    constexpr uint8_t kOneByteFollows = 24, kEightBytesFollow = 27;
    if (rest_.empty()) return std::nullopt;
    const auto first = static_cast<uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    Head head{static_cast<Type>(first >> 5), static_cast<uint8_t>(first & 0x1f), 0};
    if (head.info < kOneByteFollows) return Head{head.type, head.info, head.info};
    const size_t size = size_t{1} << (head.info - kOneByteFollows);
    if (head.info > kEightBytesFollow || size > rest_.size()) return std::nullopt;
    for (const char byte : rest_.substr(0, size))
      head.argument = head.argument << 8 | static_cast<uint8_t>(byte);
    rest_.remove_prefix(size);
    return head;
  }

  std::optional<Json> text(uint64_t size) {
    if (size > rest_.size()) return std::nullopt;
    Json out = std::string(rest_.substr(0, size));
    rest_.remove_prefix(size);
    return out;
  }

  std::optional<Json> array(uint64_t count, size_t depth) {
    Json out = Json::array();
    for (uint64_t i = 0; i < count; ++i) {
      std::optional<Json> element = item(depth + 1);
      if (!element) return std::nullopt;
      out.push_back(*std::move(element));
    }
    return out;
  }

  std::optional<Json> map(uint64_t count, size_t depth) {
    Json out = Json::object();
    for (uint64_t i = 0; i < count; ++i) {
      const std::optional<Json> name = item(depth + 1);
      if (!name || !name->is_string()) return std::nullopt;
      std::optional<Json> value = item(depth + 1);
      if (!value) return std::nullopt;
      out[name->get<std::string>()] = *std::move(value);
    }
    return out;
  }

  static std::optional<Json> simple(const Head& head) {
    enum Info : uint8_t { kFalse = 20, kTrue, kNull, kHalf = 25, kSingle, kDouble };
    switch (head.info) {
      case kFalse:
      case kTrue:
        return Json(head.info == kTrue);
      case kNull:
        return Json(nullptr);
      case kHalf:
        return half_float(head.argument);
      case kSingle:
        return Json(std::bit_cast<float>(static_cast<uint32_t>(head.argument)));
      case kDouble:
        return Json(std::bit_cast<double>(head.argument));
      default:
        return std::nullopt;
    }
  }

  std::string_view rest_;
};

}  // namespace

std::optional<nlohmann::json> parse_cbor(std::string_view value) {
  constexpr std::string_view kSelfDescribed = "\xd9\xd9\xf7";
  if (!value.starts_with(kSelfDescribed)) return std::nullopt;
  CborReader reader(value.substr(kSelfDescribed.size()));
  std::optional<Json> document = reader.item(0);
  if (!reader.at_end()) return std::nullopt;
  return document;
}

}  // namespace keelson::kubernetes
