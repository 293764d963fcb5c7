// One row of etcd's key bucket as the columns of the table kv, and back.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "backends/crypt/keys/keys.h"
#include "backends/sql/session.h"

namespace keelson::sql {

inline constexpr std::array<std::string_view, 8> kKeyColumns = {
    "main", "sub", "tombstone", "key", "create_revision", "version", "value", "lease"};
// Those of tables that may hold sealed values: `seed` names what a value is sealed with; 0 and NULL
// stand for plain text.
inline constexpr std::array<std::string_view, 9> kSealedKeyColumns = {
    "main", "sub", "tombstone", "key", "create_revision", "version", "value", "lease", "seed"};

// Main and sub revision of a bucket key. REQUIRES: a key of the key bucket (17 or 18 bytes).
struct RowRevision {
  int64_t main = 0;
  int64_t sub = 0;
  friend auto operator<=>(const RowRevision&, const RowRevision&) = default;
};
RowRevision revision_of(std::string_view bucket_key);
// Where the value of a row is sealed for.
crypt::Place place_of(const RowRevision& revision, std::string_view key);
// Opens the value of a row. "" or why not, for the operator.
std::string open_value(const crypt::Keys& keys, const crypt::Place& place, std::string_view sealed,
                       std::string& out);

// Fills the columns but for `seed`; they are views into `key` and `value`, etcd's encoding of a
// KeyValue. The columns hold all of it, so that to_bucket_row() gives the same bytes again.
void to_columns(std::string_view key, std::string_view value, std::span<Param> columns);
// What the value of a row is to be sealed with; 0: it stays plain.
crypt::SeedId seed_for(const crypt::Keys& keys, bool tombstone, std::string_view key);
// Puts what `keys` make of the value in its place, which then lies in `sealed`, and fills `seed`.
// REQUIRES: to_columns() filled the others.
void seal_columns(const crypt::Keys& keys, std::span<Param> columns, std::string& sealed);
// `columns` begin at the row's first; `opened` is what the column `value` holds, or held before it
// was sealed.
void to_bucket_row(const Row& columns, std::string_view opened, std::string& key,
                   std::string& value);

}  // namespace keelson::sql
