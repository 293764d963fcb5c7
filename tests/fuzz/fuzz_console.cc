// Any stored value is safe to show in the console and to read as an object, and any Host header is
// safe to check.
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/check.h"
#include "api/base/utf8.h"
#include "api/kubernetes/compression.h"
#include "api/kubernetes/envelope.h"
#include "api/kubernetes/objects/leader_lease.h"
#include "api/kubernetes/objects/node_ports.h"
#include "api/kubernetes/objects/object.h"
#include "shim/console/host_check.h"
#include "shim/console/kube_protobuf.h"
#include "shim/console/line_diff.h"
#include "shim/console/value_text.h"
#include "tests/support/compressed_object.h"

namespace keelson::console {
namespace {

std::string without_space(std::string text) {
  std::erase_if(text, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
  return text;
}

void show(std::string_view stored) {
  std::string buffer;
  const std::string_view value = kubernetes::decompress(stored, buffer).value_or(stored);
  KEELSON_CHECK(buffer.size() <= kubernetes::kMaxDecompressedBytes, "the object is bounded");
  const ValueText shown = format_value(stored);
  KEELSON_CHECK(shown.text.size() <= kMaxValueText, "the text is bounded");
  if (shown.truncated) return;
  KEELSON_CHECK(base::is_utf8(shown.text), "the text fits into a JSON string");
  if (shown.format == "text") KEELSON_CHECK(shown.text == value, "text is shown as it is");
  if (shown.format == "json") {
    KEELSON_CHECK(nlohmann::json::accept(shown.text) &&
                      without_space(shown.text) == without_space(std::string(value)),
                  "indenting changes only white space");
  }
  if (shown.format == "protobuf") {
    const size_t limit = shown.text.size() / 2;
    const auto start = format_kube_object(*kubernetes::parse_envelope(value), limit);
    KEELSON_CHECK(start && start->size() > limit && shown.text.starts_with(*start),
                  "a limit only cuts the text, and the caller can tell that it did");
  }
}

void compare(std::string_view old_value, std::string_view new_value) {
  const ValueText old_text = format_value(old_value), new_text = format_value(new_value);
  const ValueLines before = split_value(old_text), after = split_value(new_text);
  std::vector<std::string_view> old_lines, new_lines;
  for (const DiffLine& line : diff_lines(before.others, after.others)) {
    if (line.kind != DiffLine::Kind::kAdded) old_lines.push_back(line.text);
    if (line.kind != DiffLine::Kind::kRemoved) new_lines.push_back(line.text);
  }
  KEELSON_CHECK(old_lines == before.others && new_lines == after.others, "a diff has both texts");
}

void read_as_object(std::string_view stored) {
  constexpr int64_t kPorts[] = {1, 30'080};
  kubernetes::take_node_ports(stored, kPorts);
  const kubernetes::Document document(stored);
  if (!document.is_object()) return;
  kubernetes::read_object(document);
  kubernetes::read_field_managers(document);
  if (!kubernetes::read_leader_record(stored)) return;
  const auto record = kubernetes::read_leader_record(
      kubernetes::write_leader_record(stored, {"holder", absl::Seconds(15), absl::UnixEpoch()}));
  KEELSON_CHECK(record && record->holder == "holder", "a Lease has the holder that was written");
}

void check_host(std::string_view header) {
  static const HostCheck check({"https://Etcd.example:2379", "0.0.0.0", "[::]:2379"});
  const std::string host = host_of(header);
  if (!check.allows(header) || host == "etcd.example" || host == "localhost") return;
  KEELSON_CHECK(host.find_first_not_of("0123456789.:") == std::string::npos,
                "no other DNS name is allowed");
}

}  // namespace
}  // namespace keelson::console

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  keelson::console::show(input);
  // The fuzzer would not find the checksum that guards the DEFLATE decoder.
  keelson::console::show(keelson::tests::compression_frame(1, input));
  keelson::console::compare(input, input.substr(size / 2));
  keelson::console::read_as_object(input);
  keelson::console::check_host(input);
  return 0;
}
