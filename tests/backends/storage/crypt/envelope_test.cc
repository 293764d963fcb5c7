// An envelope decrypts only if it is unmodified and in its original context.
#include "backends/storage/crypt/envelope/envelope.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

#include "tests/support/seed.h"

namespace keelson::crypt {
namespace {

const DataContext kHere{DataContext::Kind::kRow, 7, 1, "/registry/secrets/default/a"};

TEST(Envelope, RoundTrip) {
  const Secret seed = Secret::random(32);
  for (const size_t size : {0, 1, 1000, 1'000'000}) {
    const std::string plain(size, 'p');
    std::string ciphertext = "before", out;
    encrypt_envelope(SeedId(5), seed, kHere, plain, ciphertext);
    const std::string_view bytes = std::string_view(ciphertext).substr(6);
    EXPECT_EQ(bytes.size(), size + kEnvelopeBytes);
    EXPECT_EQ(seed_of(bytes), SeedId(5));
    EXPECT_TRUE(decrypt_envelope(seed, kHere, bytes, out));
    EXPECT_EQ(out, plain);
  }
}

TEST(Envelope, FailsInAnotherContext) {
  const Secret seed = Secret::random(32);
  std::string ciphertext, out;
  encrypt_envelope(SeedId(5), seed, kHere, "secret", ciphertext);
  DataContext kind = kHere, older = kHere, other = kHere, key = kHere;
  kind.kind = DataContext::Kind::kLogEntry;
  older.first = 6;
  other.second = 0;
  key.key = "/registry/secrets/default/b";
  for (const DataContext& context : {kind, older, other, key})
    EXPECT_FALSE(decrypt_envelope(seed, context, ciphertext, out));
  EXPECT_FALSE(decrypt_envelope(Secret::random(32), kHere, ciphertext, out));
  EXPECT_TRUE(decrypt_envelope(seed, kHere, ciphertext, out));
}

TEST(Envelope, FailsIfModified) {
  std::mt19937_64 random(tests::run_seed());
  const Secret seed = Secret::random(32);
  std::string ciphertext, out;
  encrypt_envelope(SeedId(5), seed, kHere, "a secret of some bytes", ciphertext);
  for (int i = 0; i < 2000; ++i) {
    std::string changed = ciphertext;
    const size_t bit = random() % (changed.size() * 8);
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ 1 << bit % 8);
    EXPECT_FALSE(decrypt_envelope(seed, kHere, changed, out)) << bit;
    EXPECT_FALSE(
        decrypt_envelope(seed, kHere, ciphertext.substr(0, random() % ciphertext.size()), out));
  }
}

TEST(Envelope, NoTwoAreAlike) {
  const Secret seed = Secret::random(32);
  std::set<std::string> seen;
  for (int i = 0; i < 10'000; ++i) {
    std::string ciphertext;
    encrypt_envelope(SeedId(5), seed, kHere, "", ciphertext);
    seen.insert(ciphertext.substr(9, 44));
  }
  EXPECT_EQ(seen.size(), 10'000u);
}

}  // namespace
}  // namespace keelson::crypt
