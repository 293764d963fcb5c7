#include "backends/sql/tables/key_row.h"

#include "api/base/bytes.h"
#include "api/base/check.h"
#include "api/model/key_row.h"
#include "api/model/key_value.h"

namespace keelson::sql {

RowRevision revision_of(std::string_view bucket_key) {
  KEELSON_CHECK(bucket_key.size() >= 17, "a row of the key bucket has a revision");
  return {static_cast<int64_t>(base::load_be64(bucket_key.data())),
          static_cast<int64_t>(base::load_be64(bucket_key.data() + 9))};
}

crypt::DataContext context_of(const RowRevision& revision, std::string_view key) {
  return {crypt::DataContext::Kind::kRow, static_cast<uint64_t>(revision.main),
          static_cast<uint64_t>(revision.sub), key};
}

absl::Status decrypt_value(const crypt::Keys& keys, const crypt::DataContext& context,
                           std::string_view encrypted, std::string& out) {
  const crypt::Keys::DecryptResult result = keys.decrypt(context, encrypted, out);
  if (result == crypt::Keys::DecryptResult::kOk) return absl::OkStatus();
  return absl::DataLossError("cannot decrypt revision " + std::to_string(context.first) +
                             " in table kv: " + crypt::Keys::describe(result, encrypted));
}

void to_columns(std::string_view key, std::string_view value, std::span<Param> columns) {
  const RowRevision revision = revision_of(key);
  columns[0] = revision.main;
  columns[1] = revision.sub;
  columns[2] = int64_t{key.size() == 18};
  model::KeyValue kv;
  KEELSON_CHECK(model::decode(value, kv), "the engine's rows parse");
  columns[3] = std::monostate();  // the marker of a bumped revision belongs to no key
  if (!value.empty()) columns[3] = Bytes{kv.key};
  columns[4] = kv.create;
  columns[5] = kv.version;
  columns[6] = Bytes{kv.value};
  columns[7] = kv.lease;
}

crypt::SeedId seed_for(const crypt::Keys& keys, bool tombstone, std::string_view key) {
  return tombstone ? crypt::SeedId() : keys.seed_for(key);
}

void encrypt_columns(const crypt::Keys& keys, std::span<Param> columns, std::string& encrypted) {
  const auto* key = std::get_if<Bytes>(&columns[3]);
  const bool tombstone = key == nullptr || std::get<int64_t>(columns[2]) != 0;
  const crypt::SeedId seed = seed_for(keys, tombstone, tombstone ? "" : key->view);
  columns[8] = static_cast<int64_t>(seed.value());
  if (seed == crypt::SeedId()) return;
  const RowRevision revision{std::get<int64_t>(columns[0]), std::get<int64_t>(columns[1])};
  encrypted.clear();
  keys.encrypt(seed, context_of(revision, key->view), std::get<Bytes>(columns[6]).view, encrypted);
  columns[6] = Bytes{encrypted};
}

void to_bucket_row(const Row& columns, std::string_view decrypted, std::string& key,
                   std::string& value) {
  key = model::revision_key(columns.integer(0), static_cast<uint64_t>(columns.integer(1)));
  const bool tombstone = columns.integer(2) != 0;
  if (tombstone) key += 't';
  value.clear();
  if (columns.null(3)) return;
  model::KeyValue kv;
  kv.key = columns.bytes(3);
  kv.create = columns.integer(4);
  if (!tombstone) kv.mod = columns.integer(0);
  kv.version = columns.integer(5);
  kv.value = decrypted;
  kv.lease = columns.integer(7);
  model::encode(kv, value);
}

}  // namespace keelson::sql
