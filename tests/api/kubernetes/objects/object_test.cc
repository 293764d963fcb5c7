// Objects and leader Leases in each encoding of kube-apiserver.
#include "api/kubernetes/objects/object.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "api/base/wire.h"
#include "api/kubernetes/objects/cbor.h"
#include "api/kubernetes/objects/leader_lease.h"
#include "api/kubernetes/objects/node_ports.h"
#include "tests/support/compressed_object.h"

namespace keelson::kubernetes {
namespace {

using namespace std::string_literals;

std::string field(uint32_t number, const std::string& bytes) {
  std::string out;
  base::wire::append_message(out, number, bytes);
  return out;
}

std::string field(uint32_t number, int64_t value) {
  std::string out;
  base::wire::append_int(out, number, value);
  return out;
}

std::string protobuf(const std::string& version, const std::string& kind,
                     const std::string& object) {
  return "k8s\0"s + field(1, field(1, version) + field(2, kind)) + field(2, object);
}

std::string cbor(const nlohmann::json& json) {
  std::string out = "\xd9\xd9\xf7";
  nlohmann::json::to_cbor(json, out);
  return out;
}

TEST(ObjectTest, AVolumeReadsAlikeInEveryEncoding) {
  const auto json = nlohmann::json::parse(R"({"apiVersion": "v1", "kind": "PersistentVolume",
    "metadata": {"uid": "u", "deletionTimestamp": "2026-01-31T14:05:00Z", "finalizers": ["f", "g"],
                 "ownerReferences": [{"kind": "K", "name": "n", "uid": "o", "controller": true}]},
    "spec": {"claimRef": {"namespace": "shop", "name": "data", "uid": "c"},
             "csi": {"driver": "d", "volumeHandle": "h"},
             "persistentVolumeReclaimPolicy": "Retain"},
    "status": {"phase": "Released"}})");
  const std::string metadata =
      field(5, "u") + field(9, field(1, 1'769'868'300)) +
      field(13, field(1, "K") + field(3, "n") + field(4, "o") + field(6, 1)) + field(14, "f") +
      field(14, "g");
  const std::string spec = field(2, field(22, field(1, "d") + field(2, "h"))) +
                           field(4, field(2, "shop") + field(3, "data") + field(4, "c")) +
                           field(5, "Retain");
  const std::string encoded =
      protobuf("v1", "PersistentVolume",
               field(1, metadata) + field(2, spec) + field(3, field(1, "Released")));
  for (const std::string& value :
       {json.dump(), cbor(json), encoded, tests::compressed_object(encoded)}) {
    const Document document(value);
    ASSERT_TRUE(document.is_object());
    const Object object = read_object(document);
    EXPECT_EQ(object.uid, "u");
    EXPECT_TRUE(object.terminating);
    EXPECT_THAT(object.finalizers, ::testing::ElementsAre("f", "g"));
    EXPECT_THAT(object.owners, ::testing::ElementsAre(::testing::FieldsAre("K", "n", "o", true)));
    EXPECT_THAT(object.binding,
                ::testing::Optional(::testing::FieldsAre("shop", "data", "c", "d/h", false, true)));
  }
}

TEST(ObjectTest, TheThirdFieldIsContentUnlessItIsTheStatus) {
  const auto content = [](const std::string& kind, const std::string& third) {
    const std::string value =
        protobuf("v1", kind, field(1, field(5, "u")) + field(3, field(1, third)));
    return read_object(Document(value)).content;
  };
  EXPECT_EQ(content("Pod", "a"), content("Pod", "b"));
  EXPECT_NE(content("ConfigMap", "a"), content("ConfigMap", "b"));
}

TEST(ObjectTest, ATokenIsOwnedByItsServiceAccount) {
  const std::string type = "kubernetes.io/service-account-token";
  const std::string prefix = "kubernetes.io/service-account.";
  const nlohmann::json json = {
      {"apiVersion", "v1"},
      {"kind", "Secret"},
      {"metadata", {{"annotations", {{prefix + "name", "ci"}, {prefix + "uid", "u"}}}}},
      {"type", type}};
  const std::string annotations = field(12, field(1, prefix + "name") + field(2, "ci")) +
                                  field(12, field(1, prefix + "uid") + field(2, "u"));
  const auto secret = [&](const std::string& of_type) {
    return protobuf("v1", "Secret", field(1, annotations) + field(3, of_type));
  };
  for (const std::string& value : {json.dump(), secret(type)}) {
    EXPECT_THAT(read_object(Document(value)).owners,
                ::testing::ElementsAre(::testing::FieldsAre("ServiceAccount", "ci", "u", false)));
  }
  EXPECT_THAT(read_object(Document(secret("Opaque"))).owners, ::testing::IsEmpty());
}

TEST(ObjectTest, OtherValuesAreNoObjects) {
  const std::string deep =
      R"({"kind":"A","metadata":)" + std::string(100'000, '[') + std::string(100'000, ']') + "}";
  for (const std::string& value :
       {""s, "Active"s, R"({"kind":"A"})"s, R"({"kind":1,"metadata":{}})"s, "k8s\0"s, deep,
        "\xd9\xd9\xf7" + std::string(100'000, '\x81'),
        "\xd9\xd9\xf7\xbb\xff\xff\xff\xff\xff\xff\xff\xff"s})
    EXPECT_FALSE(Document(value).is_object()) << value.substr(0, 30);
}

TEST(CborTest, ReadsTheByteStringsAndShortFloatsOfKubernetes) {
  EXPECT_EQ(parse_cbor("\xd9\xd9\xf7\xa1\x41k\x84\x41v\x38\x63\xf9\x3e\x00\xf6"s),
            nlohmann::json::parse(R"({"k": ["v", -100, 1.5, null]})"));
  EXPECT_EQ(parse_cbor("\xd9\xd9\xf7\x42k"), std::nullopt);
}

TEST(LeaderLeaseTest, RewritesTheRecordAndNothingElse) {
  const std::string encoded =
      protobuf("coordination.k8s.io/v1", "Lease",
               field(1, field(5, "u")) + field(2, field(1, "old") + field(2, 15) + field(5, 3)));
  const std::string json = R"({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
    "metadata": {"uid": "u"},
    "spec": {"holderIdentity": "old", "leaseDurationSeconds": 15, "leaseTransitions": 3}})";
  const absl::Time now = absl::FromUnixMicros(1'769'868'300'123'456);
  for (const std::string& value : {encoded, json, tests::compressed_object(encoded)}) {
    EXPECT_EQ(read_leader_record(value)->holder, "old");
    const std::string written = write_leader_record(value, {"", absl::Seconds(20), now});
    EXPECT_THAT(read_leader_record(written),
                ::testing::Optional(::testing::FieldsAre("", absl::Seconds(20), now, false)));
    const Document document(written);
    EXPECT_EQ(read_object(document).uid, "u");
    EXPECT_EQ(document.root()["spec"]["leaseTransitions"].integer(), 3);
  }
  EXPECT_FALSE(read_leader_record(protobuf("v1", "Pod", field(1, ""))).has_value());
}

TEST(NodePortsTest, SetsTheBitsOfPortsWithinTheRange) {
  const auto allocation = [](const std::string& range, const std::string& bitmap) {
    return protobuf("v1", "RangeAllocation", field(1, "") + field(2, range) + field(3, bitmap));
  };
  const std::vector<int64_t> ports = {80, 30'000, 30'017, 40'000};
  const std::string taken = allocation("30000-32767", "\x02\x00\x81"s);
  EXPECT_EQ(take_node_ports(allocation("30000-32767", "\x80"), ports), taken);
  EXPECT_EQ(take_node_ports(taken, ports), taken);
  for (const char* range : {"10.96.0.0/12", "", "-1-5", "0-9999999999"})
    EXPECT_EQ(take_node_ports(allocation(range, ""), ports), std::nullopt) << range;
}

}  // namespace
}  // namespace keelson::kubernetes
