// Sealed bytes open where they were sealed, as they were, and nowhere else.
#include "backends/crypt/envelope/envelope.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

#include "tests/support/seed.h"

namespace keelson::crypt {
namespace {

const Place kHere{Place::Kind::kRow, 7, 1, "/registry/secrets/default/a"};

TEST(Envelope, TheWayBack) {
  const Secret seed = Secret::random(32);
  for (const size_t size : {0, 1, 1000, 1'000'000}) {
    const std::string plain(size, 'p');
    std::string sealed = "before", out;
    seal(SeedId(5), seed, kHere, plain, sealed);
    const std::string_view bytes = std::string_view(sealed).substr(6);
    EXPECT_EQ(bytes.size(), size + kEnvelopeBytes);
    EXPECT_EQ(seed_of(bytes), SeedId(5));
    EXPECT_TRUE(open(seed, kHere, bytes, out));
    EXPECT_EQ(out, plain);
  }
}

TEST(Envelope, NotAtAnotherPlace) {
  const Secret seed = Secret::random(32);
  std::string sealed, out;
  seal(SeedId(5), seed, kHere, "secret", sealed);
  Place kind = kHere, older = kHere, other = kHere, key = kHere;
  kind.kind = Place::Kind::kLogEntry;
  older.first = 6;
  other.second = 0;
  key.key = "/registry/secrets/default/b";
  for (const Place& place : {kind, older, other, key}) EXPECT_FALSE(open(seed, place, sealed, out));
  EXPECT_FALSE(open(Secret::random(32), kHere, sealed, out));
  EXPECT_TRUE(open(seed, kHere, sealed, out));
}

TEST(Envelope, NoChangedByteOpens) {
  std::mt19937_64 random(tests::run_seed());
  const Secret seed = Secret::random(32);
  std::string sealed, out;
  seal(SeedId(5), seed, kHere, "a secret of some bytes", sealed);
  for (int i = 0; i < 2000; ++i) {
    std::string changed = sealed;
    const size_t bit = random() % (changed.size() * 8);
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ 1 << bit % 8);
    EXPECT_FALSE(open(seed, kHere, changed, out)) << bit;
    EXPECT_FALSE(open(seed, kHere, sealed.substr(0, random() % sealed.size()), out));
  }
}

TEST(Envelope, NoTwoAreAlike) {
  const Secret seed = Secret::random(32);
  std::set<std::string> seen;
  for (int i = 0; i < 10'000; ++i) {
    std::string sealed;
    seal(SeedId(5), seed, kHere, "", sealed);
    seen.insert(sealed.substr(9, 44));
  }
  EXPECT_EQ(seen.size(), 10'000u);
}

}  // namespace
}  // namespace keelson::crypt
