// Known answers: of the GCM specification's test cases, RFC 5869, NaCl, and values that
// kube-apiserver 1.36 wrote.
#include "backends/storage/crypt/envelope/ciphers.h"

#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "api/base/hex.h"
#include "backends/storage/crypt/absl_view.h"

namespace keelson::crypt {
namespace {

std::string hex(std::string_view text) {
  return base::bytes_from_hex(text);
}
std::string shown(std::string_view bytes) {
  return absl::BytesToHexString(absl_view(bytes));
}

struct GcmCase {
  const char *key, *nonce, *context, *plain, *ciphertext;
};
// Cases 1, 2, 8, 14 and 16.
constexpr GcmCase kGcmCases[] = {
    {"00000000000000000000000000000000", "000000000000000000000000", "", "",
     "58e2fccefa7e3061367f1d57a4e7455a"},
    {"00000000000000000000000000000000", "000000000000000000000000", "",
     "00000000000000000000000000000000",
     "0388dace60b6a392f328c2b971b2fe78ab6e47d42cec13bdf53a67b21257bddf"},
    {"000000000000000000000000000000000000000000000000", "000000000000000000000000", "",
     "00000000000000000000000000000000",
     "98e7247c07f0fe411c267e4384b0f6002ff58d80033927ab8ef4d4587514f0fb"},
    {"0000000000000000000000000000000000000000000000000000000000000000", "000000000000000000000000",
     "", "00000000000000000000000000000000",
     "cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919"},
    {"feffe9928665731c6d6a8f9467308308feffe9928665731c6d6a8f9467308308", "cafebabefacedbaddecaf888",
     "feedfacedeadbeeffeedfacedeadbeefabaddad2",
     "d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a721c3c0c95956809532fcf0e2449a6"
     "b525b16aedf5aa0de657ba637b39",
     "522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa8cb08e48590dbb3da7b08b105682"
     "8838c5f61e6393ba7a0abcc9f66276fc6ece0f4e1768cddf8853bb2d551b"},
};

TEST(Ciphers, GcmAnswersAsItsSpecificationSays) {
  for (const GcmCase& each : kGcmCases) {
    std::string ciphertext, opened;
    seal_gcm(hex(each.key), hex(each.nonce), hex(each.context), hex(each.plain), ciphertext);
    EXPECT_EQ(shown(ciphertext), each.ciphertext);
    ASSERT_TRUE(open_gcm(hex(each.key), hex(each.nonce), hex(each.context), ciphertext, opened));
    EXPECT_EQ(shown(opened), each.plain);
    EXPECT_FALSE(open_gcm(hex(each.key), hex(each.nonce), "elsewhere", ciphertext, opened));
    EXPECT_EQ(opened, "");
  }
}

TEST(Ciphers, DerivesAsRfc5869) {
  char out[kDekBytes];
  hkdf_expand(hex("077709362c2e32df0ddc3f0dc47bba6390b6c73bb50f9c3122ec844ad7c2b3e5"),
              hex("f0f1f2f3f4f5f6f7f8f9"), out);
  EXPECT_EQ(shown({out, sizeof out}),
            "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf");
}

TEST(Ciphers, OpensNaclsSecretbox) {
  const std::string key = hex("1b27556473e985d462cd51197a9a46c76009549eac6474f206c4ee0844f68389");
  std::string out;
  ASSERT_TRUE(open_box(
      key,
      hex("69696ee955b62b73cd62bda875fc73d68219e0036b7a0b37"
          "f3ffc7703f9400e52a7dfb4b3d3305d98e993b9f48681273c29650ba32fc76ce48332ea7164d96a4476fb8c5"
          "31a1186ac0dfc17c98dce87b4da7f011ec48c97271d2c20f9b928fe2270d6fb863d51738b48eeee314a7cc8a"
          "b932164548e526ae90224368517acfeabd6bb3732bc0e9da99832b61ca01b6de56244a9e88d5f9b37973f622"
          "a43d14a6599b1f654cb45a74e355a5"),
      out));
  EXPECT_EQ(shown(out).substr(0, 64),
            "be075fc53c81f2d5cf141316ebeb0c7b5228c52a4c62cbd44b66849b64244ffc");
  EXPECT_EQ(out.size(), 131u);
}

// Written by kube-apiserver's own transformers for this key and text.
TEST(Ciphers, OpensWhatKubernetesWrote) {
  const std::string key(32, '\x11'), path = "/registry/secrets/default/s1";
  constexpr std::string_view kPlain = "6b38730068656c6c6f2d696e7465726f70";
  std::string out;
  ASSERT_TRUE(
      open_gcm(key, path,
               hex("b4fce3064e7173ba8ab86d372d493eb8d3d454b9e012361c8ad3dc000e2084d4b2ca79a7a"
                   "1caae23f75bf419bc"),
               out));
  EXPECT_EQ(shown(out), kPlain);
  ASSERT_TRUE(
      decrypt_cbc(key,
                  hex("415cf012de47cbd34bf0a67f4f9478c7b425a4174c90ba1b39c15908bb7ccaf51ba08b9ba"
                      "79b7d24f6d57df24eeb7847"),
                  out));
  EXPECT_EQ(shown(out), kPlain);
  ASSERT_TRUE(
      open_box(key,
               hex("9fd1f7133f1b96576322790ea80d73ac9e8815d923409a3fc684423850e6c05956c780fe8"
                   "b66d5da44606f83f3ce09d98f41613bd7ec380442"),
               out));
  EXPECT_EQ(shown(out), kPlain);
}

TEST(Ciphers, RoundTripAndTampering) {
  const std::string key(32, 'k');
  for (const size_t size : {0, 1, 15, 16, 17, 100'000}) {
    const std::string plain(size, 'p');
    std::string gcm, cbc, box, out;
    seal_gcm(key, "here", plain, gcm);
    encrypt_cbc(key, plain, cbc);
    seal_box(key, plain, box);
    EXPECT_TRUE(open_gcm(key, "here", gcm, out) && out == plain) << size;
    EXPECT_TRUE(decrypt_cbc(key, cbc, out) && out == plain) << size;
    EXPECT_TRUE(open_box(key, box, out) && out == plain) << size;
    gcm.back() = static_cast<char>(gcm.back() ^ 1);
    box.back() = static_cast<char>(box.back() ^ 1);
    EXPECT_FALSE(open_gcm(key, "here", gcm, out));
    EXPECT_FALSE(open_box(key, box, out));
  }
}

TEST(Ciphers, ShortBytesAreRefused) {
  const std::string key(32, 'k');
  std::string out;
  for (size_t size = 0; size < 33; ++size) {
    const std::string bytes(size, 'x');
    EXPECT_FALSE(open_gcm(key, "", bytes, out));
    EXPECT_FALSE(open_box(key, bytes, out));
    EXPECT_FALSE(decrypt_cbc(key, size < 32 ? bytes : bytes + "x", out));
  }
}

}  // namespace
}  // namespace keelson::crypt
