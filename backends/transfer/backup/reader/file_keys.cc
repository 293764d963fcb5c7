#include "backends/transfer/backup/reader/file_keys.h"

#include <utility>

#include "absl/strings/str_join.h"
#include "api/base/status.h"
#include "api/model/key_row.h"
#include "api/model/key_value.h"
#include "backends/storage/crypt/envelope/encrypted_snapshot.h"
#include "backends/transfer/backup/format/documents.h"

namespace keelson::backup {
namespace {

class ConfiguredUnwrap {
 public:
  ConfiguredUnwrap(crypt::KeyManagerOptions options, const crypt::KeyManagerDeps& deps)
      : options_(std::move(options)), deps_(deps) {}

  KeysOrError unwrap(const crypt::Keyring& keyring, const std::string& path) {
    if (keyring.seeds.empty()) return std::make_shared<const crypt::Keys>();
    const auto [known, is_new] = results_.try_emplace(crypt::encode(keyring));
    if (is_new) known->second = open(keyring);
    if (known->second.ok()) return known->second;
    return absl::FailedPreconditionError(
        path + " is encrypted and needs " + describe(needed_keys(keyring)) +
        (options_.file.empty() ? "; " : ": ") + base::error_text(known->second.status()));
  }

 private:
  KeysOrError open(const crypt::Keyring& keyring) {
    if (options_.file.empty()) return absl::FailedPreconditionError("pass --encryption-config");
    crypt::MemoryKeyringStore store(keyring);
    crypt::KeyManager& manager =
        *key_managers_.emplace_back(std::make_unique<crypt::KeyManager>(options_, deps_));
    KEELSON_RETURN_IF_ERROR(manager.open_read_only(store));
    return manager.keys();
  }

  const crypt::KeyManagerOptions options_;
  const crypt::KeyManagerDeps deps_;
  std::map<std::string, KeysOrError> results_;  // by encoded keyring
  // Kept, because destroying one shuts down the KMS connection that the next keyring needs.
  std::vector<std::unique_ptr<crypt::KeyManager>> key_managers_;
};

}  // namespace

Unwrap unwrap_with_configuration(crypt::KeyManagerOptions options,
                                 const crypt::KeyManagerDeps& deps) {
  return std::bind_front(&ConfiguredUnwrap::unwrap,
                         std::make_shared<ConfiguredUnwrap>(std::move(options), deps));
}

absl::StatusOr<crypt::Keyring> keyring_of(const Segment& segment) {
  crypt::Keyring out;
  const SegmentHeader& header = segment.header();
  if (header.keyring.empty() || crypt::decode(header.keyring, out)) return out;
  return damaged_file(header.path, "its keyring is invalid");
}

absl::StatusOr<crypt::Keyring> keyring_of(native::CheckpointFile& snapshot,
                                          const std::string& path) {
  crypt::Keyring out;
  if (snapshot.sealed())
    KEELSON_RETURN_IF_ERROR(base::with_context(path, crypt::read_keyring(snapshot, out)));
  return out;
}

std::string describe(const NeededKeys& keys) {
  return absl::StrJoin(keys, "; ", [](std::string* out, const auto& alternatives) {
    out->append(absl::StrJoin(alternatives, " or "));
  });
}

// Plaintext under a rule that encrypts may have been planted, which the rule's keys check.
crypt::SeedId RowDecrypter::seed_for(std::string_view key, std::string_view row) const {
  if (keyring_.seeds.empty()) return {};
  if (const crypt::SeedId own = crypt::seed_of_key_row(row); own != crypt::SeedId()) return own;
  const crypt::WriteRule* rule = crypt::find_rule(keyring_.rules, key);
  return rule == nullptr ? crypt::SeedId() : rule->seed;
}

bool RowDecrypter::is_confidential(std::string_view key, std::string_view row) const {
  return seed_for(key, row) != crypt::SeedId();
}

absl::StatusOr<std::string_view> RowDecrypter::decrypt(std::string_view key,
                                                       std::string_view row_key,
                                                       std::string_view row) {
  // A legacy keyring has no rules that tell which seed is whose.
  const bool is_legacy = keyring_.epoch == 0;
  const crypt::SeedId seed = is_legacy ? crypt::SeedId() : seed_for(key, row);
  const auto [keys, is_new] = keys_.try_emplace(seed);
  if (is_new) {
    crypt::Keyring needed = keyring_;
    std::erase_if(needed.seeds, [&](const auto& each) { return !is_legacy && each.id != seed; });
    keys->second = unwrap_(needed, path_);
  }
  KEELSON_RETURN_IF_ERROR(keys->second.status());
  return crypt::decrypt_key_row(**keys->second, row_key, row, buffer_);
}

void SelectedRows::rows(backends::Bucket bucket, const backends::RowVisitor& visit) {
  if (bucket != backends::Bucket::kKey) return file_.rows(bucket, visit);
  file_.rows(bucket, [&](std::string_view row_key, std::string_view row) {
    const std::optional<model::RowId> id = model::parse_row_id(row_key);
    model::KeyValue kv;
    if (!id || !model::decode(row, kv)) {
      failure_ = absl::DataLossError("a row cannot be parsed");
      return false;
    }
    if (id->main > last_) return false;
    if (!filter_(kv.key)) return true;
    const absl::StatusOr<std::string_view> plain = decrypter_.decrypt(kv.key, row_key, row);
    failure_ = plain.status();
    return plain.ok() && visit(row_key, *plain);
  });
}

}  // namespace keelson::backup
