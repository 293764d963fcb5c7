#include "backends/storage/crypt/envelope/encrypted_rows.h"

#include "api/base/bytes.h"
#include "api/base/etcd_version.h"
#include "api/base/status.h"
#include "api/base/wire.h"

namespace keelson::crypt {
namespace {

namespace wire = base::wire;
using backends::Bucket;

constexpr uint32_t kKeyField = 1, kValueField = 5, kEnvelopeField = 20001;
constexpr size_t kRowKeyBytes = 17;
constexpr std::string_view kVersionRow = "storageVersion";

// A KeyValue, split around one field. `found` is false if that field is absent.
struct SplitRow {
  std::string_view key;
  std::string_view before, field, after;
  bool found = false;
};

// Returns false if the message is malformed.
bool split_row(std::string_view message, uint32_t number, SplitRow& out) {
  wire::Reader reader(message);
  const char* at = message.data();
  while (reader.next()) {
    if (reader.field() == kKeyField) out.key = reader.bytes();
    if (reader.field() == number) {
      out.found = true;
      out.field = reader.bytes();
      const char* after = out.field.data() + out.field.size();
      out.before = {message.data(), static_cast<size_t>(at - message.data())};
      out.after = {after, static_cast<size_t>(message.data() + message.size() - after)};
    }
    at = reader.end_of_field();
  }
  return reader.ok();
}

// A row's key is the main revision (8 bytes), '_', the sub revision (8 bytes) and an optional 't'.
DataContext row_context(std::string_view row, std::string_view key) {
  return {DataContext::Kind::kRow, base::load_be64(row.data()), base::load_be64(row.data() + 9),
          key};
}

// With `scan_result`, plaintext is counted instead of checked.
absl::Status admit_plaintext_row(const Keys& keys, std::string_view row, ScanResult* scan_result) {
  SplitRow split;
  if (!split_row(row, kValueField, split) || !split.found) return absl::OkStatus();
  if (scan_result == nullptr) return keys.admit_plaintext(split.key);
  scan_result->add_row(keys, split.key, SeedId(), split.field.size());
  return absl::OkStatus();
}

absl::StatusOr<std::string_view> open_key_row(const Keys& keys, std::string_view row_key,
                                              std::string_view row, std::string& buffer,
                                              ScanResult* scan_result) {
  SplitRow split;
  if (row_key.size() < kRowKeyBytes || !split_row(row, kEnvelopeField, split) || !split.found) {
    KEELSON_RETURN_IF_ERROR(admit_plaintext_row(keys, row, scan_result));
    return row;
  }
  std::string value;
  const Keys::DecryptResult result =
      keys.decrypt(row_context(row_key, split.key), split.field, value);
  if (result != Keys::DecryptResult::kOk) {
    return absl::DataLossError("cannot decrypt a value of revision " +
                               std::to_string(base::load_be64(row_key.data())) + ": " +
                               Keys::describe(result, split.field));
  }
  if (scan_result != nullptr)
    scan_result->add_row(keys, split.key, seed_of(split.field), value.size());
  buffer.assign(split.before);
  wire::append_message(buffer, kValueField, value);
  buffer.append(split.after);
  return std::string_view(buffer);
}

}  // namespace

absl::StatusOr<std::string_view> decrypt_key_row(const Keys& keys, std::string_view row_key,
                                                 std::string_view row, std::string& buffer) {
  return open_key_row(keys, row_key, row, buffer, nullptr);
}

SeedId seed_of_key_row(std::string_view row) {
  SplitRow split;
  return split_row(row, kEnvelopeField, split) && split.found ? seed_of(split.field) : SeedId();
}

backends::RowVisitor EncryptingSource::encrypting(const backends::RowVisitor& visit) const {
  return [this, &visit, envelope = std::string(), out = std::string()](
             std::string_view row, std::string_view message) mutable {
    SplitRow split;
    const bool has_value =
        row.size() >= kRowKeyBytes && split_row(message, kValueField, split) && split.found;
    const SeedId seed = has_value ? keys_->seed_for(split.key) : SeedId();
    if (seed == SeedId()) return visit(row, message);
    envelope.clear();
    keys_->encrypt(seed, row_context(row, split.key), split.field, envelope);
    out.assign(split.before);
    wire::append_message(out, kEnvelopeField, envelope);
    out.append(split.after);
    return visit(row, out);
  };
}

void EncryptingSource::rows(Bucket bucket, const backends::RowVisitor& visit) const {
  if (bucket == Bucket::kKey) return source_.rows(bucket, encrypting(visit));
  if (bucket != Bucket::kMeta || !keys_->encrypts()) return source_.rows(bucket, visit);
  bool keyring_visited = false, more = true;  // rows ascend by key
  source_.rows(bucket, [&](std::string_view key, std::string_view value) {
    if (!keyring_visited && key >= kKeyringRow) {
      keyring_visited = true;
      more = visit(kKeyringRow, keyring_);
    }
    if (more && key != kKeyringRow)
      more = visit(key, key == kVersionRow ? kEncryptedStorageVersion : value);
    return more;
  });
  if (!keyring_visited && more) visit(kKeyringRow, keyring_);
}

void EncryptingSource::key_rows_after(Revision after, const backends::RowVisitor& visit) const {
  source_.key_rows_after(after, encrypting(visit));
}

void DecryptingReader::rows(Bucket bucket, const backends::RowVisitor& visit) {
  reader_.rows(bucket, [&](std::string_view key, std::string_view value) {
    if (bucket == Bucket::kMeta && key == kVersionRow && value == kEncryptedStorageVersion)
      return visit(key, base::kStorageVersion);
    if (bucket == Bucket::kMeta && key == kKeyringRow) return true;
    if (bucket != Bucket::kKey) return visit(key, value);
    const auto plain = open_key_row(*keys_, key, value, decrypted_, scan_result_);
    if (!plain.ok()) status_ = plain.status();
    return plain.ok() && visit(key, *plain);
  });
}

}  // namespace keelson::crypt
