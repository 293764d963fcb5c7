// Parsing and decrypting values that kube-apiserver's own transformers wrote.
#include "backends/storage/crypt/kube/kube_values.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "api/base/hex.h"
#include "backends/storage/crypt/absl_view.h"
#include "backends/storage/crypt/kube/kube_scan.h"
#include "tests/support/status.h"

namespace keelson::crypt {
namespace {

// All of the text 6b3873...6f70 below kPath. Those of the first three providers are of key1.
constexpr std::string_view kPath = "/registry/secrets/default/s1";
constexpr std::string_view kPlain = "6b38730068656c6c6f2d696e7465726f70";

struct Known {
  KubeHeader header;
  const char* value;
};
const Known kKnown[] = {
    {{"aesgcm", "v1", "key1", ""},
     "6b38733a656e633a61657367636d3a76313a6b6579313ab4fce3064e7173ba8ab86d372d493eb8d3d454b9e012361"
     "c"
     "8ad3dc000e2084d4b2ca79a7a1caae23f75bf419bc"},
    {{"aescbc", "v1", "key1", ""},
     "6b38733a656e633a6165736362633a76313a6b6579313a415cf012de47cbd34bf0a67f4f9478c7b425a4174c90ba1"
     "b"
     "39c15908bb7ccaf51ba08b9ba79b7d24f6d57df24eeb7847"},
    {{"secretbox", "v1", "key1", ""},
     "6b38733a656e633a736563726574626f783a76313a6b6579313a9fd1f7133f1b96576322790ea80d73ac9e8815d92"
     "3"
     "409a3fc684423850e6c05956c780fe8b66d5da44606f83f3ce09d98f41613bd7ec380442"},
    {{"kms", "v1", "kms-a", ""},
     "6b38733a656e633a6b6d733a76313a6b6d732d613a002977726170706564313a27e51e1a83360c3ccf627fb956315"
     "d"
     "f955c48e2a1e6d2687cfbcbe6a3fc96e552df6a8940c8854239abc604f5f949ed2022fee842f1d661e9888e996ce0"
     "0"
     "aa5e41c92106f6181ee00859e68466"},
    {{"kms", "v2", "kms-b", "key-1"},  // under a key derived from a seed
     "6b38733a656e633a6b6d733a76323a6b6d732d623a0a4df17916b1820ba2dc6c6bcc55acc5b297ade7563a0fe41f7"
     "c"
     "5bcb06afceb347b5048f072ee2de882c8d7be9864bd01ad6a9df6423c1c718c1cf5e6a9909469b7b386300f640a56"
     "f"
     "12b9b30f64d912056b65792d311a2977726170706564323a222222222222222222222222222222222222222222222"
     "2"
     "22222222222222222222120a0d612e6578616d706c652e636f6d1201782801"},
    {{"kms", "v2", "kms-b", "key-1"},  // under a key of its own
     "6b38733a656e633a6b6d733a76323a6b6d732d623a0a2df7011e2f01ca9a3b000000004cc195fc77430fcb7c86f70"
     "f"
     "476c65188f0bbc86178730cf2af71ce68f123a824312056b65792d311a2977726170706564323a41deb13f65be4d4"
     "9"
     "c67dd99b8733506bcf44511e928fc31d340d8e34e60fc1c222120a0d612e6578616d706c652e636f6d120178"},
};

std::string value_of(const Known& known) {
  return base::bytes_from_hex(known.value);
}

// A configuration for secrets. $K is the secret of the values above, $O another one.
Configuration configured(std::string providers) {
  const std::pair<std::string, char> marks[] = {{"$K", '\x11'}, {"$O", '\x12'}};
  for (const auto& [mark, byte] : marks) {
    for (size_t at; (at = providers.find(mark)) != std::string::npos;)
      providers.replace(at, mark.size(), absl::Base64Escape(std::string(32, byte)));
  }
  Configuration out;
  EXPECT_OK(
      read_configuration("apiVersion: apiserver.config.k8s.io/v1\n"
                         "kind: EncryptionConfiguration\nresources:\n"
                         "- resources: [secrets]\n  providers:\n" +
                             providers,
                         "/registry", out));
  return out;
}

KubeDecryptResult try_decrypt(const Configuration& configuration, std::string_view key,
                              const Known& known, std::string& out) {
  KubeHeader header = known.header;
  return decrypt_kube_value(configuration, key, value_of(known), header, out);
}

TEST(KubeValues, WhatKubernetesWroteTellsItsKey) {
  for (const Known& known : kKnown) {
    const std::optional<KubeHeader> header = parse_kube_header(value_of(known));
    ASSERT_TRUE(header.has_value());
    EXPECT_EQ(*header, known.header) << known.header.provider;
  }
  for (const char* plain : {"", "k8s", "k8s:en", "{\"kind\":\"Secret\"}", "xk8s:enc:aesgcm:v1:a:"})
    EXPECT_FALSE(parse_kube_header(plain).has_value()) << plain;
}

TEST(KubeValues, ATruncatedValueStillCountsAsEncrypted) {
  for (const Known& known : kKnown) {
    const std::string value = value_of(known);
    for (size_t size = 8; size < value.size(); ++size) {
      const std::optional<KubeHeader> header = parse_kube_header(value.substr(0, size));
      ASSERT_TRUE(header.has_value()) << size;
      EXPECT_TRUE(header->provider.empty() || header->key == known.header.key) << size;
    }
  }
  EXPECT_EQ(parse_kube_header("k8s:enc:a:b:" + std::string(5000, 'x') + ":"), KubeHeader());
}

TEST(KubeValues, DecryptsWhatKubernetesWrote) {
  const Configuration all = configured(
      "  - identity: {}\n"
      "  - aesgcm: {keys: [{name: key0, secret: $O}, {name: key1, secret: $K}]}\n"
      "  - aescbc: {keys: [{name: key1, secret: $O}, {name: key1, secret: $K}]}\n"
      "  - secretbox: {keys: [{name: key1, secret: $K}]}\n");
  for (const Known& known : kKnown) {
    std::string out;
    const KubeDecryptResult result = try_decrypt(all, kPath, known, out);
    if (known.header.provider == "kms") {
      EXPECT_EQ(result, KubeDecryptResult::kNotTried);
      continue;
    }
    EXPECT_EQ(result, KubeDecryptResult::kDecrypted) << known.header.provider;
    EXPECT_EQ(absl::BytesToHexString(out), kPlain);
  }
}

TEST(KubeValues, NoOtherKeyNameOrResourceOpens) {
  const Configuration wrong[] = {configured("  - aesgcm: {keys: [{name: key1, secret: $O}]}\n"
                                            "  - secretbox: {keys: [{name: key1, secret: $O}]}\n"),
                                 configured("  - aesgcm: {keys: [{name: key2, secret: $K}]}\n"
                                            "  - secretbox: {keys: [{name: key, secret: $K}]}\n"),
                                 configured("  - identity: {}\n")};
  const Configuration right = configured(
      "  - aesgcm: {keys: [{name: key1, secret: $K}]}\n"
      "  - secretbox: {keys: [{name: key1, secret: $K}]}\n");
  std::string out;
  for (const size_t i : {0, 2}) {
    for (const Configuration& each : wrong)
      EXPECT_EQ(try_decrypt(each, kPath, kKnown[i], out), KubeDecryptResult::kFailed);
    EXPECT_EQ(try_decrypt(right, "/registry/configmaps/default/s1", kKnown[i], out),
              KubeDecryptResult::kFailed);
    EXPECT_EQ(out, "");
  }
  // The key in the store is bound to the value by aesgcm alone.
  EXPECT_EQ(try_decrypt(right, "/registry/secrets/default/s2", kKnown[0], out),
            KubeDecryptResult::kFailed);
  EXPECT_EQ(try_decrypt(right, "/registry/secrets/default/s2", kKnown[2], out),
            KubeDecryptResult::kDecrypted);
}

TEST(KubeValues, AKeysNameMayHaveColons) {
  std::string value = value_of(kKnown[2]);
  value.replace(value.find("key1"), 4, "a:b");
  KubeHeader header = *parse_kube_header(value);
  EXPECT_EQ(header.key, "a");
  std::string out;
  const Configuration configuration =
      configured("  - secretbox: {keys: [{name: 'a:b', secret: $K}]}\n");
  EXPECT_EQ(decrypt_kube_value(configuration, kPath, value, header, out),
            KubeDecryptResult::kDecrypted);
  EXPECT_EQ(header.key, "a:b");
}

TEST(KubeScan, CountsAndNamesTheFirstThatDoesNotOpen) {
  const Configuration keys = configured("  - aesgcm: {keys: [{name: key1, secret: $K}]}\n");
  KubeScan scan("/registry", &keys);
  scan.add("/registry/pods/default/a", "a pod");
  scan.add("/registry/secrets/default/plain", "a secret");
  for (const Known& known : kKnown) scan.add(kPath, value_of(known));
  scan.add("/registry/secrets/default/s2", value_of(kKnown[0]));
  scan.add("/registry/secrets/default/s3", value_of(kKnown[0]));
  const auto& counts = scan.counts();
  EXPECT_EQ(scan.failed(), 4);
  ASSERT_EQ(counts.size(), 7u);
  EXPECT_EQ(counts.begin()->first, (KubeScan::Group{"pods", std::nullopt}));
  EXPECT_EQ(counts.at({"secrets", std::nullopt}).values, 1);
  const KubeScan::Count& gcm = counts.at({"secrets", kKnown[0].header});
  EXPECT_EQ(gcm.values, 3);
  EXPECT_EQ(gcm.decrypted, 1);
  EXPECT_EQ(gcm.failed, 2);
  EXPECT_EQ(gcm.first_failed, "/registry/secrets/default/s2");
  const KubeScan::Count& kms = counts.at({"secrets", kKnown[4].header});
  EXPECT_EQ(kms.values, 2);
  EXPECT_EQ(kms.decrypted + kms.failed, 0);
}

}  // namespace
}  // namespace keelson::crypt
