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
#include "api/kubernetes/objects/protobuf_walk.h"
#include "shim/console/yaml_writer.h"

namespace keelson::console {
namespace {

namespace wire = base::wire;
using kubernetes::KubeField;
using kubernetes::KubeMessage;
using kubernetes::last_field;
using kubernetes::WireField;

// The limit of Protobuf's own parsers. Only the schema of a CustomResourceDefinition goes deep.
constexpr size_t kMaxMessageDepth = 100;
constexpr int64_t kFirstSecond = -62135596800, kLastSecond = 253402300799;  // years 1 to 9999

// The wire format does not tell strings from messages. Most messages begin with field 1, whose tag
// is a newline.
bool is_string(const WireField& stored) {
  const auto control = [](unsigned char c) {
    return c < ' ' && c != '\n' && c != '\t' && c != '\r';
  };
  return base::is_utf8(stored.bytes) && std::ranges::none_of(stored.bytes, control) &&
         !(stored.bytes.starts_with('\n') && stored.holds_message());
}

std::optional<std::string> time_text(std::string_view message, bool always_micros) {
  if (message.empty()) return "null";
  const std::optional<absl::Time> time = kubernetes::read_protobuf_time(message);
  if (!time) return std::nullopt;
  const int64_t seconds = absl::ToUnixSeconds(*time);
  if (seconds < kFirstSecond || seconds > kLastSecond) return std::nullopt;
  const bool with_micros = always_micros || absl::ToUnixMicros(*time) != seconds * 1'000'000;
  return absl::FormatTime(with_micros ? "%E4Y-%m-%dT%H:%M:%E6SZ" : "%E4Y-%m-%dT%H:%M:%SZ", *time,
                          absl::UTCTimeZone());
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

  // Adds the fields to the map that is open.
  void fields(const KubeMessage& message, std::string_view bytes) {
    ++depth_;
    kubernetes::for_each_member(message, bytes, [this](const kubernetes::ObjectMember& member) {
      if (member.field == nullptr) {
        // Kubernetes also encodes the strings that are unset.
        const bool is_unset = member.first.type == wire::kBytes && member.first.is_zero();
        if (!is_unset) numbered(member.first);
      } else if (!member.field->omit_zero || !member.first.is_zero()) {
        yaml_.key(member.field->name);
        values(*member.field, member.elements);
      }
    });
    --depth_;
  }

 private:
  using Shape = KubeField::Shape;
  using Type = KubeField::Type;

  bool can_enter(const WireField& stored) const {
    return depth_ < kMaxMessageDepth && stored.holds_message();
  }

  // Those of `field` in this message.
  void values(const KubeField& field, std::string_view message) {
    if (field.shape == Shape::kSingle) return value(field, last_field(message, field.number));
    field.shape == Shape::kList ? yaml_.open_list() : yaml_.open_map();
    kubernetes::for_each_field(message, field.number, [&](const WireField& element) {
      if (field.shape == Shape::kList) return value(field, element);
      if (!can_enter(element)) return numbered(element);
      const kubernetes::MapEntry entry = kubernetes::read_map_entry(element.bytes);
      yaml_.key(entry.key);
      value(field, entry.value);
    });
    yaml_.close();
  }

  void numbered(const WireField& stored) {
    if (yaml_.full()) return;
    yaml_.key(stored.number);
    untyped(stored);
  }

  void value(const KubeField& field, const WireField& stored) {
    if (yaml_.full()) return;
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
      const KubeField* field = message.find(last_field(bytes, kubernetes::kAnyField).number);
      if (field != nullptr) return values(*field, bytes);
    }
    yaml_.open_map();
    fields(message, bytes);
    yaml_.close();
  }

  // An integer, or a value whose type is unknown or does not match its encoding.
  void untyped(const WireField& stored) {
    if (stored.type == wire::kVarint) return yaml_.literal(std::to_string(stored.integer()));
    if (stored.type != wire::kBytes) return yaml_.literal("0x" + base::hex_id(stored.bits));
    if (is_string(stored)) return yaml_.string(stored.bytes);
    if (can_enter(stored)) return message_value({}, stored.bytes);
    yaml_.literal("0x" + base::hex_bytes(stored.bytes));
  }

  YamlWriter& yaml_;
  size_t depth_ = 0;
};

}  // namespace

std::optional<std::string> format_kube_object(const kubernetes::Envelope& envelope,
                                              size_t max_bytes) {
  const WireField object{.bytes = envelope.object};
  if (object.is_zero() || !object.holds_message()) return std::nullopt;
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
