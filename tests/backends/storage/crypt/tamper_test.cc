// An encrypted value is rejected if it was modified, or moved to another key, revision or part of
// the store.
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <vector>

#include "backends/storage/crypt/keys/keys.h"
#include "tests/support/encryption_keys.h"
#include "tests/support/seed.h"

namespace keelson::crypt {
namespace {

constexpr int kTries = 10'000;

struct Value {
  DataContext context;
  std::string ciphertext;
};

class Tamper : public testing::Test {
 protected:
  Tamper() {
    const auto kinds = {DataContext::Kind::kRow, DataContext::Kind::kLogEntry,
                        DataContext::Kind::kBatch};
    for (uint64_t i = 0; i < 50; ++i) {
      for (const DataContext::Kind kind : kinds) {
        const bool row = kind == DataContext::Kind::kRow;
        Value& value = values_.emplace_back();
        value.context = {kind, i / 2, i % 2, row ? kKeys[i % 3] : std::string_view()};
        keys_->encrypt(keys_->seed_for(kKeys[0]), value.context, "secret " + std::to_string(i),
                       value.ciphertext);
      }
    }
  }
  size_t below(size_t count) { return random_() % count; }
  const Value& any() { return values_[below(values_.size())]; }

  static constexpr std::string_view kKeys[] = {"/s/a", "/s/b", "/s/c"};
  const std::shared_ptr<const Keys> keys_ = tests::keys_of("/s/");
  std::mt19937_64 random_{tests::run_seed()};
  std::vector<Value> values_;
};

TEST_F(Tamper, FlippedBitsAreRefused) {
  std::string out;
  for (int i = 0; i < kTries; ++i) {
    Value value = any();
    const size_t bit = below(value.ciphertext.size() * 8);
    value.ciphertext[bit / 8] = static_cast<char>(value.ciphertext[bit / 8] ^ 1 << bit % 8);
    const Keys::DecryptResult result = keys_->decrypt(value.context, value.ciphertext, out);
    ASSERT_NE(result, Keys::DecryptResult::kOk) << bit;
    EXPECT_NE(Keys::describe(result, value.ciphertext), "");
  }
}

TEST_F(Tamper, ValuesOfOtherPlacesAreRefused) {
  std::string out;
  for (int i = 0; i < kTries; ++i) {
    const size_t here = below(values_.size()), there = below(values_.size());
    const bool same = here == there;
    const Keys::DecryptResult result =
        keys_->decrypt(values_[here].context, values_[there].ciphertext, out);
    ASSERT_EQ(result, same ? Keys::DecryptResult::kOk : Keys::DecryptResult::kCorrupt);
  }
}

// The beginning of one with the end of another.
TEST_F(Tamper, SplicedValuesAreRefused) {
  std::string out;
  for (int i = 0; i < kTries; ++i) {
    const Value &one = any(), &other = any();
    const size_t cut = below(std::min(one.ciphertext.size(), other.ciphertext.size()));
    const std::string spliced = one.ciphertext.substr(0, cut) + other.ciphertext.substr(cut);
    if (spliced == one.ciphertext) continue;
    ASSERT_NE(keys_->decrypt(one.context, spliced, out), Keys::DecryptResult::kOk) << cut;
  }
}

}  // namespace
}  // namespace keelson::crypt
