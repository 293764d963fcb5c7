#include "shim/console/kube_protobuf.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/base/bytes.h"
#include "api/base/utf8.h"
#include "api/base/wire.h"
#include "api/kubernetes/envelope.h"
#include "api/kubernetes/objects/kube_schema.h"
#include "shim/console/yaml_writer.h"
#include "shim/diagnostics/text.h"

namespace keelson::console {
namespace {

namespace wire = base::wire;
using kubernetes::KubeField;
using kubernetes::KubeMessage;

// The limit of Protobuf's own parsers. Only the schema of a CustomResourceDefinition goes deep.
constexpr size_t kMaxMessageDepth = 100;
constexpr int64_t kFirstSecond = -62135596800, kLastSecond = 253402300799;  // years 1 to 9999

struct WireField {
  uint32_t number = 0;  // 0: absent
  wire::Type type = wire::kBytes;
  uint64_t bits = 0;       // unless the type is kBytes
  std::string_view bytes;  // if it is

  bool is_zero() const { return bits == 0 && bytes.empty(); }
  int64_t integer() const { return static_cast<int64_t>(bits); }
};

WireField current_field(wire::Reader& reader) {
  WireField field{reader.field(), reader.type(), 0, {}};
  if (field.type == wire::kBytes) field.bytes = reader.bytes();
  if (field.type == wire::kVarint) field.bits = reader.uint();
  if (field.type == wire::kFixed64) field.bits = reader.fixed64();
  if (field.type == wire::kFixed32) field.bits = base::load_le32(reader.end_of_field() - 4);
  return field;
}

bool is_message(std::string_view bytes) {
  wire::Reader reader(bytes);
  while (reader.next()) {
  }
  return reader.ok();
}

// The last field of this number; with 0, the last of all.
WireField last_field(std::string_view message, uint32_t number) {
  WireField found;
  for (wire::Reader reader(message); reader.next();) {
    if (number == 0 || reader.field() == number) found = current_field(reader);
  }
  return found;
}

// The wire format does not tell strings from messages. Most messages begin with field 1, whose tag
// is a newline.
bool is_string(std::string_view bytes) {
  const auto control = [](unsigned char c) {
    return c < ' ' && c != '\n' && c != '\t' && c != '\r';
  };
  return base::is_utf8(bytes) && std::ranges::none_of(bytes, control) &&
         !(bytes.starts_with('\n') && is_message(bytes));
}

// Of a metav1.Time or MicroTime.
std::optional<std::string> time_text(std::string_view message, bool always_micros) {
  if (message.empty()) return "null";
  const WireField first = last_field(message, 1);
  const int64_t seconds = first.integer(), micros = last_field(message, 2).integer() / 1000;
  if (first.type != wire::kVarint || seconds < kFirstSecond || seconds > kLastSecond ||
      micros < 0 || micros >= 1'000'000)
    return std::nullopt;
  std::string text = diagnostics::format_time(seconds);
  if (always_micros || micros > 0)
    text.insert(text.size() - 1, "." + std::to_string(1'000'000 + micros).substr(1));
  return text;
}

// The shortest text that gives the same number, with an exponent where Go's JSON has one.
std::string double_text(double number) {
  const bool fixed = std::abs(number) >= 1e-6 && std::abs(number) < 1e21;
  const auto format = fixed ? std::chars_format::fixed : std::chars_format::general;
  char text[32];
  return {text, std::to_chars(text, std::end(text), number, format).ptr};
}

class ObjectPrinter {
 public:
  explicit ObjectPrinter(YamlWriter& yaml) : yaml_(yaml) {}

  // Adds the fields to the map that is open. REQUIRES: is_message(bytes).
  void fields(const KubeMessage& message, std::string_view bytes) {
    ++depth_;
    for (wire::Reader reader(bytes); !yaml_.full() && reader.next();) {
      const WireField stored = current_field(reader);
      const KubeField* field = message.find(stored.number);
      if (field == nullptr || (field->inlined() && !can_enter(stored))) {
        // Kubernetes also encodes the strings that are unset.
        if (stored.type == wire::kBytes && stored.is_zero()) continue;
        yaml_.key(stored.number);
        untyped(stored);
      } else if (field->inlined()) {
        fields(*field->message, stored.bytes);
      } else if (!field->omit_zero || !stored.is_zero()) {
        yaml_.key(field->name);
        values(*field, reader);
      }
    }
    --depth_;
  }

 private:
  using Shape = KubeField::Shape;
  using Type = KubeField::Type;

  bool can_enter(const WireField& stored) const {
    return stored.type == wire::kBytes && depth_ < kMaxMessageDepth && is_message(stored.bytes);
  }

  // Leaves `reader` at the last element of a list or map.
  void values(const KubeField& field, wire::Reader& reader) {
    if (field.shape == Shape::kSingle) return value(field, current_field(reader));
    field.shape == Shape::kList ? yaml_.open_list() : yaml_.open_map();
    wire::Reader ahead = reader;
    do {
      reader = ahead;
      const WireField element = current_field(reader);
      if (field.shape == Shape::kList) {
        value(field, element);
      } else if (can_enter(element)) {
        yaml_.key(last_field(element.bytes, 1).bytes);
        value(field, last_field(element.bytes, 2));
      } else {
        yaml_.key(element.number);
        untyped(element);
      }
    } while (!yaml_.full() && ahead.next() && ahead.field() == field.number);
    yaml_.close();
  }

  void value(const KubeField& field, const WireField& stored) {
    if (stored.type == wire::kVarint && field.type == Type::kBool)
      return yaml_.literal(stored.is_zero() ? "false" : "true");
    if (stored.type == wire::kFixed64 && field.type == Type::kDouble)
      return yaml_.literal(double_text(std::bit_cast<double>(stored.bits)));
    if (stored.type != wire::kBytes) return untyped(stored);
    if (field.type == Type::kString) return yaml_.string(stored.bytes);
    if (field.type == Type::kBytes)
      return yaml_.string(absl::Base64Escape(std::string(stored.bytes)));
    if (field.type == Type::kJson && nlohmann::json::accept(stored.bytes))
      return yaml_.json(stored.bytes);
    if (!can_enter(stored)) return untyped(stored);
    if (field.type == Type::kMessage) return message_value(*field.message, stored.bytes);
    if (field.type == Type::kIntOrString) {
      if (last_field(stored.bytes, 1).is_zero())
        return yaml_.literal(std::to_string(last_field(stored.bytes, 2).integer()));
      return yaml_.string(last_field(stored.bytes, 3).bytes);
    }
    if (field.type == Type::kTime || field.type == Type::kMicroTime) {
      if (const auto time = time_text(stored.bytes, field.type == Type::kMicroTime))
        return yaml_.literal(*time);
    }
    untyped(stored);
  }

  void message_value(const KubeMessage& message, std::string_view bytes) {
    if (!message.fields.empty() && message.fields[0].replaces_message()) {
      if (bytes.empty()) return yaml_.literal("null");
      // Of the alternatives in a JSON schema, the last that is encoded counts.
      if (const KubeField* field = message.find(last_field(bytes, 0).number)) {
        wire::Reader reader(bytes);
        while (reader.next() && reader.field() != field->number) {
        }
        return values(*field, reader);
      }
    }
    yaml_.open_map();
    fields(message, bytes);
    yaml_.close();
  }

  // An integer, or a value whose type is unknown or does not match its encoding.
  void untyped(const WireField& stored) {
    if (stored.type == wire::kVarint) return yaml_.literal(std::to_string(stored.integer()));
    if (stored.type != wire::kBytes) return yaml_.literal("0x" + base::hex_id(stored.bits));
    if (is_string(stored.bytes)) return yaml_.string(stored.bytes);
    if (can_enter(stored)) return message_value({}, stored.bytes);
    yaml_.literal("0x" + base::hex_bytes(stored.bytes));
  }

  YamlWriter& yaml_;
  size_t depth_ = 0;
};

}  // namespace

std::optional<std::string> format_kube_object(const kubernetes::Envelope& envelope,
                                              size_t max_bytes) {
  if (envelope.object.empty() || !is_message(envelope.object)) return std::nullopt;
  YamlWriter yaml(max_bytes);
  yaml.key("apiVersion");
  yaml.string(envelope.api_version);
  yaml.key("kind");
  yaml.string(envelope.kind);
  ObjectPrinter(yaml).fields(kubernetes::find_kube_kind(envelope.api_version, envelope.kind),
                             envelope.object);
  return std::move(yaml).finish();
}

}  // namespace keelson::console
