// One row of etcd's key bucket as the columns of the table kv, and back.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "backends/sql/driver/session.h"
#include "backends/storage/crypt/keys/keys.h"

namespace keelson::sql {

inline constexpr std::array<std::string_view, 8> kKeyColumns = {
    "main", "sub", "tombstone", "key", "create_revision", "version", "value", "lease"};
// The columns in kEncryptedVersion. `seed` is the ID of the DEK seed; 0 or NULL for plaintext.
inline constexpr std::array<std::string_view, 9> kEncryptedKeyColumns = {
    "main", "sub", "tombstone", "key", "create_revision", "version", "value", "lease", "seed"};

// Main and sub revision of a bucket key. REQUIRES: a key of the key bucket (17 or 18 bytes).
struct RowRevision {
  int64_t main = 0;
  int64_t sub = 0;
  friend auto operator<=>(const RowRevision&, const RowRevision&) = default;
};
RowRevision revision_of(std::string_view bucket_key);
// The location that a row's ciphertext is bound to.
crypt::DataContext context_of(const RowRevision& revision, std::string_view key);
// Decrypts the value of a row. DataLoss if it is corrupt or its DEK seed is unknown.
absl::Status decrypt_value(const crypt::Keys& keys, const crypt::DataContext& context,
                           std::string_view encrypted, std::string& out);

// Fills the columns but for `seed`; they are views into `key` and `value`, etcd's encoding of a
// KeyValue. The columns hold all of it, so that to_bucket_row() gives the same bytes again.
void to_columns(std::string_view key, std::string_view value, std::span<Param> columns);
// The DEK seed to encrypt a row's value with; 0 for plaintext.
crypt::SeedId seed_for(const crypt::Keys& keys, bool tombstone, std::string_view key);
// Fills `seed` and, if the key is protected, replaces the value with a view of the ciphertext in
// `encrypted`. REQUIRES: to_columns() filled the others.
void encrypt_columns(const crypt::Keys& keys, std::span<Param> columns, std::string& encrypted);
// `columns` begin at the row's first; `decrypted` is what the column `value` holds, or held before
// it was encrypted.
void to_bucket_row(const Row& columns, std::string_view decrypted, std::string& key,
                   std::string& value);

}  // namespace keelson::sql
