// Stored values and Host headers for fuzz_console.
#include <string>

#include "api/base/wire.h"
#include "tests/fuzz/seeds/seeds.h"
#include "tests/support/compressed_object.h"

namespace keelson::fuzz {
namespace {

std::string kube_field(uint32_t number, const std::string& content) {
  std::string out;
  base::wire::append_message(out, number, content);
  return out;
}

std::string kube_field(uint32_t number, uint64_t value) {
  std::string out;
  base::wire::append_uint_present(out, number, value);
  return out;
}

}  // namespace

void console_seeds(const Sink& sink) {
  const std::string time = kube_field(1, 1'700'000'000) + kube_field(2, 5000);
  const std::string entry = kube_field(1, "key") + kube_field(2, "two\nlines");
  const std::string managed = kube_field(7, kube_field(1, R"({"f:a":[{},-1.5,"b",null]})"));
  const std::string metadata = kube_field(1, "name") + kube_field(7, 3) + kube_field(8, time) +
                               kube_field(11, entry) + kube_field(13, kube_field(6, 1)) +
                               kube_field(17, managed);
  // Unknown fields: a fixed64, a fixed32, and bytes that are neither text nor a message.
  const std::string unknown = "y12345678}1234" + kube_field(99, "\xff");
  const std::string object = kube_field(1, metadata) + kube_field(2, entry) + unknown;
  for (const char* kind : {"ConfigMap", "Node", "Pod", "Other"}) {
    const std::string type = kube_field(1, "v1") + kube_field(2, kind);
    const std::string value = std::string("k8s\0", 4) + kube_field(1, type) + kube_field(2, object);
    sink("fuzz_console", value);
    sink("fuzz_console", tests::compression_frame(0, value));
    sink("fuzz_console", tests::deflate_body(value, value.size()));
  }
  const std::string lease_type = kube_field(1, "coordination.k8s.io/v1") + kube_field(2, "Lease");
  const std::string lease = kube_field(1, metadata) + kube_field(2, kube_field(4, time));
  sink("fuzz_console", std::string("k8s\0", 4) + kube_field(1, lease_type) + kube_field(2, lease));
  sink("fuzz_console", std::string("k8s\0", 4) + kube_field(1, kube_field(2, "RangeAllocation")) +
                           kube_field(2, kube_field(2, "30000-32767") + kube_field(3, "a")));
  sink("fuzz_console", R"({"apiVersion":"v1","kind":"Service","metadata":{"finalizers":["a"],)"
                       R"("deletionTimestamp":"2026-01-31T14:05:00Z","ownerReferences":[{}]},)"
                       R"("spec":{"ports":[{"nodePort":1}]}})");
  // CBOR with each type of item.
  sink("fuzz_console",
       "\xd9\xd9\xf7\xa1\x41k\x88\x18\x63\x38\x63\xc1\x61v\xf5\xf6\xf9\x3e\x01\xfa"
       "1234\xfb"
       "12345678");
  // The only recursive message, with a number and the wrappers of its alternatives.
  std::string schema = "I12345678" + kube_field(24, kube_field(2, "")) +
                       kube_field(29, kube_field(1, "a") + kube_field(2, kube_field(5, "string"))) +
                       kube_field(30, kube_field(1, 1));
  for (const uint32_t number : {1, 4, 7, 2, 2}) schema = kube_field(number, schema);
  const std::string definition =
      kube_field(1, "apiextensions.k8s.io/v1") + kube_field(2, "CustomResourceDefinition");
  sink("fuzz_console", std::string("k8s\0", 4) + kube_field(1, definition) + schema);
  for (const char* input : {R"({"a": [1e3, {}, [ ], "\"}"], "b":null})", "text\n", "\x01\xff",
                            "localhost.:80", "[::1]:80", "127.0.0.1", "ETCD.example", "http://a"})
    sink("fuzz_console", input);
}

}  // namespace keelson::fuzz
