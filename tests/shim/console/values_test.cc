// Which values the console may receive, and how they are written.
#include <gtest/gtest.h>

#include "api/base/random.h"
#include "api/base/wire.h"
#include "shim/console/value_policy.h"
#include "shim/console/value_text.h"
#include "tests/support/compressed_object.h"
#include "tests/support/encryption_keys.h"
#include "tests/support/seed.h"

namespace keelson::console {
namespace {

std::string proto_field(uint32_t number, const std::string& bytes) {
  std::string out;
  base::wire::append_message(out, number, bytes);
  return out;
}

std::string kube_value(const std::string& kind, const std::string& object,
                       const std::string& api_version = "v1") {
  return std::string("k8s\0", 4) +
         proto_field(1, proto_field(1, api_version) + proto_field(2, kind)) +
         proto_field(2, object);
}

TEST(ValuePolicy, HidesAResourceThatOnlyTheConfigurationLists) {
  const crypt::Keys keys(tests::configured_keys_of("/registry/pods/", 'a'), {}, {}, {},
                         "postponed");
  ASSERT_FALSE(keys.encrypts());
  EXPECT_NE(reason_to_hide(keys, "/registry/pods/a", "x", "x"), "");
  EXPECT_EQ(reason_to_hide(keys, "/registry/podtemplates/a", "x", "x"), "");
}

TEST(ValuePolicy, HidesASecretThatIsDamaged) {
  const std::string secret = kube_value("Secret", proto_field(2, "password"));
  EXPECT_NE(reason_to_hide({}, "copy", secret.substr(0, secret.size() - 1), ""), "");
}

// The hex dump of a compressed Secret was sent if its key did not give it away.
TEST(ValuePolicy, LooksIntoCompressedObjects) {
  const std::string secret = tests::compressed_object(kube_value("Secret", ""));
  const std::string pod = tests::compressed_object(kube_value("Pod", ""));
  EXPECT_NE(reason_to_hide({}, "copy", secret, pod), "");
  EXPECT_NE(reason_to_hide({}, "copy", pod, secret), "");
  EXPECT_NE(reason_to_hide({}, "copy", tests::compressed_object(R"({"kind":"Secret"})"), ""), "");
  EXPECT_NE(reason_to_hide({}, "copy", secret.substr(0, secret.size() - 1), ""), "");
  EXPECT_NE(reason_to_hide({}, "copy", tests::compressed_object(secret), ""), "");
  EXPECT_EQ(reason_to_hide({}, "copy", pod, pod), "");
}

TEST(ValueText, ShowsACompressedObjectLikeAPlainOne) {
  for (const std::string& object :
       {kube_value("Pod", proto_field(1, proto_field(1, "web"))), std::string(R"({"a":1})")}) {
    const ValueText shown = format_value(tests::compressed_object(object));
    EXPECT_NE(shown.format, "binary");
    EXPECT_EQ(shown.text, format_value(object).text);
  }
}

TEST(ValueText, IndentsJsonAndChangesNothingElse) {
  const ValueText value = format_value(R"( {"a":[1.10,18446744073709551617,{ }],"a":"\"}, \\"})");
  EXPECT_EQ(value.format, "json");
  EXPECT_EQ(value.text, R"({
  "a": [
    1.10,
    18446744073709551617,
    {}
  ],
  "a": "\"}, \\"
})");
}

TEST(ValueText, TellsTextFromBinary) {
  EXPECT_EQ(format_value("{not JSON é\n").format, "text");
  EXPECT_EQ(format_value("").format, "text");
  EXPECT_EQ(format_value("\xff"
                         "a")
                .text,
            "00000000  ff 61" + std::string(44, ' ') + ".a\n");
}

TEST(ValueText, NumbersTheFieldsThatItDoesNotKnow) {
  std::string time, spec = proto_field(1, std::string(40, 'a'));
  base::wire::append_int(time, 1, 86400);
  base::wire::append_int(time, 2, 1'500'000);
  base::wire::append_int(spec, 2, -1);
  const std::string object = proto_field(1, proto_field(1, "w") + proto_field(8, time)) +
                             proto_field(2, spec) + proto_field(3, "\xff\xfe");
  EXPECT_EQ(format_value(kube_value("Widget", object)).text,
            "apiVersion: v1\nkind: Widget\nmetadata:\n  name: w\n"
            "  creationTimestamp: 1970-01-02T00:00:00.001500Z\n2:\n  1: " +
                std::string(40, 'a') + "\n  2: -1\n3: 0xfffe\n");
}

TEST(ValueText, KeepsTheFieldsOfANewerKubernetesAmongTheKnownOnes) {
  std::string spec = proto_field(2, proto_field(1, "web") + proto_field(900, "new")) +
                     proto_field(2, proto_field(1, "log")) + proto_field(10, "");
  base::wire::append_int(spec, 25, -10);
  base::wire::append_int(spec, 901, 7);
  EXPECT_EQ(format_value(kube_value("Pod", proto_field(2, spec))).text, R"(apiVersion: v1
kind: Pod
spec:
  containers:
    - name: web
      900: new
    - name: log
  priority: -10
  901: 7
)");
}

TEST(ValueText, ShowsAKnownFieldThatHasAnotherEncoding) {
  std::string metadata = proto_field(7, "text") + proto_field(8, "soon") + proto_field(11, "\xff");
  base::wire::append_int(metadata, 1, 5);
  const std::string volume = proto_field(1, proto_field(2, "\xfe"));
  EXPECT_EQ(format_value(kube_value("Pod", proto_field(1, metadata) + proto_field(2, volume))).text,
            R"(apiVersion: v1
kind: Pod
metadata:
  generation: text
  creationTimestamp: soon
  labels:
    11: 0xff
  name: 5
spec:
  volumes:
    - 2: 0xfe
)");
}

TEST(ValueText, FindsOnlyTheManagedFieldsOfTheObjectItself) {
  const ValueText pod = format_value(kube_value(
      "Pod", proto_field(1, proto_field(1, "web") + proto_field(17, proto_field(1, "a\n\nb")))));
  const ValueLines lines = split_value(pod);
  EXPECT_EQ(lines.managed_fields_at, 4);
  EXPECT_EQ(lines.managed_fields.size(), 5);
  EXPECT_EQ(lines.others.size(), 5);
  const ValueText other = format_value(R"({"metadata":{"a":1},"spec":{"managedFields":[1]}})");
  EXPECT_TRUE(split_value(other).managed_fields.empty());
}

TEST(ValueText, BoundsDeepNestingInKnownFields) {
  const auto in_managed_fields = [](const std::string& json) {
    return kube_value("Pod", proto_field(1, proto_field(17, proto_field(7, proto_field(1, json)))));
  };
  std::string maps;
  for (int i = 0; i < 100'000; ++i) maps += R"({"a":)";
  EXPECT_TRUE(format_value(in_managed_fields(maps + "1" + std::string(100'000, '}'))).truncated);
  const std::string lists = std::string(200'000, '[') + std::string(200'000, ']');
  const ValueText nested_lists = format_value(in_managed_fields(lists));
  EXPECT_TRUE(nested_lists.truncated);
  EXPECT_EQ(nested_lists.text.size(), kMaxValueText);

  std::string schema;
  for (int i = 0; i < 5000; ++i) schema = proto_field(24, proto_field(1, schema));
  for (const uint32_t number : {1, 4, 7, 2}) schema = proto_field(number, schema);
  const std::string text =
      format_value(kube_value("CustomResourceDefinition", schema, "apiextensions.k8s.io/v1")).text;
  EXPECT_NE(text.find("openAPIV3Schema:\n          items:\n            items:\n"),
            std::string::npos);
  EXPECT_LT(text.size(), 3 * schema.size());
}

TEST(ValueText, BoundsDeepNesting) {
  const ValueText json = format_value(std::string(500'000, '[') + std::string(500'000, ']'));
  EXPECT_TRUE(json.truncated);
  EXPECT_EQ(json.text.size(), kMaxValueText);
  std::string nested;
  for (int i = 0; i < 5000; ++i) nested = proto_field(2, nested);
  EXPECT_LT(format_value(kube_value("Widget", nested)).text.size(), 3 * nested.size());
}

TEST(ValueText, SurvivesDamagedValues) {
  base::SeededRandom random(tests::run_seed());
  const std::string container = proto_field(1, "web") + proto_field(8, proto_field(1, "\n\1a"));
  const std::string originals[] = {
      kube_value("Pod", proto_field(1, proto_field(8, "\x08\x01\x10\x02")) +
                            proto_field(2, proto_field(2, container))),
      R"({"kind":"Secret","a":[{},[],"\"\\",1]})"};
  for (int i = 0; i < 20'000; ++i) {
    std::string value = originals[i % 2];
    for (int n = 0; n < 2; ++n)
      value[random.below(value.size())] = static_cast<char>(random.next());
    EXPECT_NE(format_value(value).text, "");
    EXPECT_NE(reason_to_hide({}, "key", value, "k8s:enc:"), "");
  }
}

}  // namespace
}  // namespace keelson::console
