#include "backends/crypt/envelope/encrypted_rows.h"

#include "api/base/bytes.h"
#include "api/base/etcd_version.h"
#include "api/base/wire.h"

namespace keelson::crypt {
namespace {

namespace wire = base::wire;
using backends::Bucket;

constexpr uint32_t kKeyField = 1, kValueField = 5, kEnvelopeField = 20001;
constexpr size_t kRowKeyBytes = 17;
constexpr std::string_view kVersionRow = "storageVersion";

}  // namespace

// A KeyValue, split around one field. `found` is false if that field is absent.
struct SplitRow {
  std::string_view key;
  std::string_view before, field, after;
  bool found = false;
};

namespace {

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

}  // namespace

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
    SplitRow split;
    if (key.size() < kRowKeyBytes || !split_row(value, kEnvelopeField, split) || !split.found) {
      return admit_row(value) && visit(key, value);
    }
    return decrypt_row(key, split, decrypted_) && visit(key, decrypted_);
  });
}

bool DecryptingReader::admit_row(std::string_view message) {
  SplitRow split;
  if (!split_row(message, kValueField, split) || !split.found) return true;
  if (scan_result_ != nullptr) {
    scan_result_->add_row(*keys_, split.key, SeedId(), split.field.size());
    return true;
  }
  const absl::Status status = keys_->admit_plaintext(split.key);
  if (!status.ok()) status_ = status;
  return status.ok();
}

bool DecryptingReader::decrypt_row(std::string_view row, const SplitRow& split, std::string& out) {
  std::string value;
  const Keys::DecryptResult result =
      keys_->decrypt(row_context(row, split.key), split.field, value);
  if (result != Keys::DecryptResult::kOk) {
    status_ = absl::DataLossError("cannot decrypt a value of revision " +
                                  std::to_string(base::load_be64(row.data())) + ": " +
                                  Keys::describe(result, split.field));
    return false;
  }
  if (scan_result_ != nullptr)
    scan_result_->add_row(*keys_, split.key, seed_of(split.field), value.size());
  out.assign(split.before);
  wire::append_message(out, kValueField, value);
  out.append(split.after);
  return true;
}

}  // namespace keelson::crypt
