// Encrypted checkpoints and snapshots, and finding the keys of a log command.
#include "backends/storage/crypt/envelope/encrypted_rows.h"

#include <gtest/gtest.h>

#include <map>

#include "api/base/bytes.h"
#include "api/base/wire.h"
#include "backends/storage/crypt/envelope/commands.h"
#include "backends/storage/crypt/envelope/encrypted_snapshot.h"
#include "tests/support/encryption_keys.h"
#include "tests/support/status.h"

namespace keelson::crypt {
namespace {

namespace wire = base::wire;
using backends::Bucket;
using Rows = std::map<std::string, std::string>;

std::string row_key(uint64_t main, uint64_t sub) {
  std::string out(17, '_');
  base::store_be64(out.data(), main);
  base::store_be64(out.data() + 9, sub);
  return out;
}
std::string key_value(std::string_view key, std::string_view value) {
  std::string out;
  wire::append_bytes(out, 1, key);
  wire::append_int(out, 2, 7);
  wire::append_bytes(out, 5, value);
  wire::append_int(out, 6, 9);
  return out;
}

class State final : public backends::CheckpointSource, public backends::CheckpointReader {
 public:
  Index index() const override { return Index(3); }
  Term term() const override { return Term(1); }
  Revision revision() const override { return 4; }
  Revision compacted() const override { return -1; }
  void rows(Bucket bucket, const backends::RowVisitor& visit) const override {
    const auto at = buckets.find(bucket);
    if (at == buckets.end()) return;
    for (const auto& [key, value] : at->second) {
      if (!visit(key, value)) return;
    }
  }
  void rows(Bucket bucket, const backends::RowVisitor& visit) override {
    std::as_const(*this).rows(bucket, visit);
  }
  void key_rows_after(Revision, const backends::RowVisitor& visit) const override {
    rows(Bucket::kKey, visit);
  }

  std::map<Bucket, Rows> buckets;
};

template <class Source>
State walked(Source& source) {
  State out;
  for (const Bucket bucket : {Bucket::kKey, Bucket::kMeta}) {
    source.rows(bucket, [&](std::string_view key, std::string_view value) {
      out.buckets[bucket].emplace(key, value);
      return true;
    });
  }
  return out;
}

std::shared_ptr<const Keys> some_keys() {
  return tests::keys_of("/registry/secrets/");
}

State some_rows() {
  State state;
  state.buckets[Bucket::kKey] = {
      {row_key(2, 0), key_value("/registry/secrets/a", "very secret")},
      {row_key(3, 0), key_value("/registry/pods/a", "a pod")},
      {row_key(3, 1), key_value("/registry/secrets/b", "")},
      {row_key(4, 0) + "t", key_value("/registry/secrets/a", "")},
      {row_key(5, 0), ""},
  };
  state.buckets[Bucket::kMeta] = {{"storageVersion", "3.7.0"}, {"term", "12345678"}};
  return state;
}

TEST(EncryptedRows, RoundTrip) {
  const State state = some_rows();
  const std::shared_ptr<const Keys> keys = some_keys();
  const EncryptingSource encrypting(state, keys);
  State ciphertext = walked(encrypting);
  for (const auto& [key, value] : ciphertext.buckets[Bucket::kKey])
    EXPECT_EQ(value.find("very secret"), std::string::npos);
  EXPECT_EQ(ciphertext.buckets[Bucket::kKey][row_key(3, 0)],
            key_value("/registry/pods/a", "a pod"));
  EXPECT_EQ(ciphertext.buckets[Bucket::kMeta]["storageVersion"], "99.0.0");
  DecryptingReader decrypting(ciphertext, keys);
  ScanResult scan_result;
  decrypting.count_into(&scan_result);
  EXPECT_EQ(walked(decrypting).buckets, state.buckets);
  EXPECT_OK(decrypting.failure());
  CountsBySeed& counted = scan_result.by_seed;
  EXPECT_EQ(counted[keys->seed_for("/registry/secrets/a")], (ValueCount{1, 11}));
  EXPECT_EQ(counted[SeedId()], (ValueCount{1, 5}));
}

TEST(EncryptedRows, AnExchangedValueIsFound) {
  const State state = some_rows();
  const std::shared_ptr<const Keys> keys = some_keys();
  const EncryptingSource encrypting(state, keys);
  State ciphertext = walked(encrypting);
  Rows& rows = ciphertext.buckets[Bucket::kKey];
  rows[row_key(6, 0)] = rows[row_key(2, 0)];
  DecryptingReader decrypting(ciphertext, keys);
  EXPECT_EQ(walked(decrypting).buckets[Bucket::kKey].size(), 5u);
  EXPECT_NE(error_message(decrypting.failure()).find("revision 6"), std::string::npos)
      << decrypting.failure();
}

TEST(EncryptedSnapshot, TheSeedsLieInOrderAmongTheRowsOfMeta) {
  State state = some_rows();
  const std::shared_ptr<const Keys> keys = some_keys();
  const Keyring keyring{{{SeedId(7), {{"aesgcm/a/1", "wrapped"}}, 5}}, "mark"};
  for (const char* last : {"", "a", "zz"}) {
    if (*last != 0) state.buckets[Bucket::kMeta] = {{last, "1"}};
    const EncryptedSnapshot snapshot(state, keys, keyring);
    std::vector<std::string> order;
    snapshot.rows(Bucket::kMeta, [&](std::string_view key, std::string_view) {
      order.emplace_back(key);
      return true;
    });
    EXPECT_TRUE(std::is_sorted(order.begin(), order.end()));
    EXPECT_EQ(order.size(), state.buckets[Bucket::kMeta].size() + 1);
    State walk = walked(snapshot);
    Keyring found;
    EXPECT_OK(read_keyring(walk, found));
    EXPECT_EQ(found, keyring);
    int given = 0;
    snapshot.rows(Bucket::kMeta, [&](std::string_view, std::string_view) { return ++given < 1; });
    EXPECT_EQ(given, 1);
  }
  Keyring found;
  EXPECT_NE(error_message(read_keyring(state, found)).find("native:DIR"), std::string::npos);
  state.buckets[Bucket::kMeta] = {{std::string(kKeyringRow), "{}"}};
  EXPECT_NE(error_message(read_keyring(state, found)).find("does not hold"), std::string::npos);
}

std::vector<std::string> keys_in(std::string_view command) {
  std::vector<std::string> out;
  each_key(command, [&](std::string_view key) {
    out.emplace_back(key);
    return true;
  });
  return out;
}

TEST(Commands, EveryKeyIsSeen) {
  const auto message = [](uint32_t field, std::string_view bytes) {
    std::string out;
    wire::append_message(out, field, bytes);
    return out;
  };
  const std::string put = message(1, "k1") + message(2, "value");
  EXPECT_EQ(keys_in(message(100, "header") + message(4, put)), std::vector<std::string>{"k1"});
  const std::string inner = message(2, message(3, message(1, "k4")));
  const std::string txn = message(1, message(3, "k2")) + message(2, message(2, put)) +
                          message(3, message(1, message(1, "k3"))) + message(2, message(4, inner));
  EXPECT_EQ(keys_in(message(6, txn)), (std::vector<std::string>{"k2", "k1", "k3", "k4"}));
  EXPECT_TRUE(keys_in(message(8, "lease")).empty());
  EXPECT_TRUE(keys_in("\xff\xff").empty());
}

}  // namespace
}  // namespace keelson::crypt
