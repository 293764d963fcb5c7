#include "backends/crypt/envelope/encrypted_rows.h"

#include "api/base/bytes.h"
#include "api/base/etcd_version.h"
#include "api/base/status.h"
#include "api/base/wire.h"

namespace keelson::crypt {
namespace {

namespace wire = base::wire;
using backends::Bucket;

constexpr uint32_t kKeyField = 1, kValueField = 5, kSealedField = 20001;
constexpr size_t kRowKey = 17;
constexpr std::string_view kVersionRow = "storageVersion";

}  // namespace

// The parts of a KeyValue around a field, which is absent if `found` is false.
struct Parts {
  std::string_view key;
  std::string_view before, field, behind;
  bool found = false;
};

namespace {

// False: the message does not parse.
bool part(std::string_view message, uint32_t wanted, Parts& out) {
  wire::Reader reader(message);
  const char* at = message.data();
  while (reader.next()) {
    if (reader.field() == kKeyField) out.key = reader.bytes();
    if (reader.field() == wanted) {
      out.found = true;
      out.field = reader.bytes();
      const char* behind = out.field.data() + out.field.size();
      out.before = {message.data(), static_cast<size_t>(at - message.data())};
      out.behind = {behind, static_cast<size_t>(message.data() + message.size() - behind)};
    }
    at = reader.end_of_field();
  }
  return reader.ok();
}

// Main and sub revision of a row, which its key holds: 8 bytes, '_', 8 bytes, perhaps 't'.
Place place_of(std::string_view row, std::string_view key) {
  return {Place::Kind::kRow, base::load_be64(row.data()), base::load_be64(row.data() + 9), key};
}

}  // namespace

backends::RowVisitor SealingSource::sealing(const backends::RowVisitor& visit) const {
  return [this, &visit, sealed = std::string(), out = std::string()](
             std::string_view row, std::string_view message) mutable {
    Parts parts;
    const bool has_value =
        row.size() >= kRowKey && part(message, kValueField, parts) && parts.found;
    const SeedId seed = has_value ? keys_->writer(parts.key) : SeedId();
    if (seed == SeedId()) return visit(row, message);
    sealed.clear();
    keys_->seal(seed, place_of(row, parts.key), parts.field, sealed);
    out.assign(parts.before);
    wire::append_message(out, kSealedField, sealed);
    out.append(parts.behind);
    return visit(row, out);
  };
}

void SealingSource::rows(Bucket bucket, const backends::RowVisitor& visit) const {
  if (bucket == Bucket::kKey) return source_.rows(bucket, sealing(visit));
  if (bucket != Bucket::kMeta || !keys_->protect()) return source_.rows(bucket, visit);
  bool given = false, wanted = true;  // rows ascend by key
  source_.rows(bucket, [&](std::string_view key, std::string_view value) {
    if (!given && key >= kSeedsRow) {
      given = true;
      wanted = visit(kSeedsRow, keyring_);
    }
    if (wanted && key != kSeedsRow)
      wanted = visit(key, key == kVersionRow ? kSealedStorage : value);
    return wanted;
  });
  if (!given && wanted) visit(kSeedsRow, keyring_);
}

void SealingSource::key_rows_after(Revision after, const backends::RowVisitor& visit) const {
  source_.key_rows_after(after, sealing(visit));
}

void OpeningReader::rows(Bucket bucket, const backends::RowVisitor& visit) {
  reader_.rows(bucket, [&](std::string_view key, std::string_view value) {
    if (bucket == Bucket::kMeta && key == kVersionRow && value == kSealedStorage)
      return visit(key, base::kStorageVersion);
    if (bucket == Bucket::kMeta && key == kSeedsRow) return true;
    if (bucket != Bucket::kKey) return visit(key, value);
    Parts parts;
    if (key.size() < kRowKey || !part(value, kSealedField, parts) || !parts.found) {
      return admit_row(value) && visit(key, value);
    }
    return open_row(key, parts, opened_) && visit(key, opened_);
  });
}

bool OpeningReader::admit_row(std::string_view message) {
  Parts plain;
  if (!part(message, kValueField, plain) || !plain.found) return true;
  if (tally_ != nullptr) {
    tally_->add_row(*keys_, plain.key, SeedId(), plain.field.size());
    return true;
  }
  const absl::Status status = keys_->admit_plaintext(plain.key);
  if (!status.ok()) wrong_ = base::error_text(status);
  return status.ok();
}

bool OpeningReader::open_row(std::string_view row, const Parts& parts, std::string& out) {
  std::string value;
  const Keys::Opened result = keys_->open(place_of(row, parts.key), parts.field, value);
  if (result != Keys::Opened::kOpened) {
    wrong_ = Keys::why_not(result, parts.field) + ", a value of revision " +
             std::to_string(base::load_be64(row.data()));
    return false;
  }
  if (tally_ != nullptr) tally_->add_row(*keys_, parts.key, seed_of(parts.field), value.size());
  out.assign(parts.before);
  wire::append_message(out, kValueField, value);
  out.append(parts.behind);
  return true;
}

}  // namespace keelson::crypt
