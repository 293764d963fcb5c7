#include "backends/sql/crypt/keyring_table.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/sql/crypt/keyring_fence.h"
#include "backends/sql/tables/instance_table.h"
#include "backends/sql/tables/loader.h"
#include "backends/sql/tables/log_table.h"
#include "backends/sql/tables/schema.h"

namespace keelson::sql {

using crypt::Keyring;

namespace {

absl::Status update_status(const absl::Status& status) {
  return base::with_context("cannot update the keyring in the database", status);
}

absl::Status count_batch(const LogRow& row, const crypt::Keys& keys, crypt::ScanResult& out) {
  std::string decrypted;
  const std::string_view envelope = envelope_of(row.commands);
  if (!envelope.empty()) {
    const auto result = keys.decrypt(context_of(row.id), envelope, decrypted);
    if (result != crypt::Keys::DecryptResult::kOk)
      return absl::DataLossError(crypt::Keys::describe(result, envelope));
  }
  std::vector<std::string_view> commands;
  if (!split_commands(envelope.empty() ? row.commands : decrypted, row.entries, commands))
    return absl::DataLossError("the commands are malformed");
  out.add_record(keys, commands, crypt::seed_of(envelope));
  return absl::OkStatus();
}

absl::Status count_log(Session& session, const crypt::Keys& keys, int64_t after,
                       crypt::ScanResult& out) {
  while (true) {
    KEELSON_ASSIGN_OR_RETURN(const std::vector<LogRow> rows, read_batches(session, after));
    if (rows.empty()) return absl::OkStatus();
    for (const LogRow& row : rows) {
      after = row.after.seq;
      KEELSON_RETURN_IF_ERROR(base::with_context("cannot read log batch " + std::to_string(after),
                                                 count_batch(row, keys, out)));
    }
  }
}

}  // namespace

absl::Status put_keyring(Session& session, const Keyring& keyring, bool shared) {
  KEELSON_CHECK(session.in_transaction(), "the keyring changes with its fence");
  KEELSON_RETURN_IF_ERROR(add_encryption_schema(session));
  KEELSON_RETURN_IF_ERROR(session.erase_securely());
  KEELSON_RETURN_IF_ERROR(set_schema_version(session, kEncryptedVersion));
  const std::string text = crypt::encode(keyring, shared);
  KEELSON_ASSIGN_OR_RETURN(const int64_t updated,
                           session.update("UPDATE {s}seeds SET book = $1", {Text{text}}));
  if (updated != 0) return absl::OkStatus();
  return session.execute("INSERT INTO {s}seeds (one, book) VALUES (1, $1)", {Text{text}});
}

absl::StatusOr<Keyring> read_keyring(Session& session) {
  Keyring keyring;
  KEELSON_ASSIGN_OR_RETURN(const bool exists, session.has_table("seeds"));
  if (!exists) return keyring;
  bool valid = true;
  KEELSON_RETURN_IF_ERROR(session.execute("SELECT book FROM {s}seeds", {}, [&](const Row& row) {
    valid = crypt::decode(row.text(0), keyring);
  }));
  if (valid) return keyring;
  return error(kRejected, "the table seeds is corrupt, or was written by a newer release");
}

absl::Status KeyringTable::update(absl::FunctionRef<absl::Status(Keyring& keyring)> change) {
  base::Lock lock(update_mutex_);
  published_.reset();
  absl::Status status = run_update(change);
  // Not earlier, or a heartbeat could announce a configuration that is then rejected.
  base::Lock own_lock(mutex_);
  if (status.ok() && published_) own_.keys = *published_;
  stored_status_.clear();
  return status;
}

// A KMS plugin may take seconds, too long to hold the lock. So `change` works on a copy, and its
// result counts only if the stored state is still the same afterwards.
absl::Status KeyringTable::run_update(absl::FunctionRef<absl::Status(Keyring& keyring)> change) {
  const absl::StatusOr<std::unique_ptr<Session>> connected = database_.connect({});
  KEELSON_RETURN_IF_ERROR(update_status(connected.status()));
  Session& session = **connected;
  const absl::Cleanup rollback = [&] { session.rollback(); };
  std::optional<Stored> before;
  Keyring keyring;
  absl::Status changed;
  for (;;) {
    absl::StatusOr<Stored> current = lock_and_read(session);
    KEELSON_RETURN_IF_ERROR(update_status(current.status()));
    if (*current == before) break;
    session.rollback();
    keyring = current->keyring;
    others_ = current->others;
    before = *std::move(current);
    changed = change(keyring);
  }
  return changed.ok() ? update_status(write(session, before->keyring, keyring)) : changed;
}

absl::StatusOr<Keyring> KeyringTable::read() {
  const absl::StatusOr<std::unique_ptr<Session>> session = database_.connect({});
  absl::StatusOr<Keyring> keyring = session.ok() ? read_keyring(**session) : session.status();
  if (keyring.ok()) return keyring;
  return absl::UnavailableError("cannot read the keyring: " + base::error_text(keyring.status()));
}

absl::StatusOr<KeyringTable::Stored> KeyringTable::lock_and_read(Session& session) {
  KEELSON_RETURN_IF_ERROR(session.begin(Isolation::kReadCommitted));
  KEELSON_RETURN_IF_ERROR(session.lock(true).status());
  Stored stored;
  KEELSON_ASSIGN_OR_RETURN(stored.keyring, read_keyring(session));
  if (database_.exclusive()) return stored;
  KEELSON_ASSIGN_OR_RETURN(const std::vector<InstanceRow> instances, read_instances(session));
  // Whatever has delayed this instance's heartbeat may have delayed the others' too.
  const auto own = std::ranges::find(instances, instance_, &InstanceRow::id);
  const int64_t delay = own == instances.end() ? 0 : own->heartbeat_age;
  const int64_t max_age = kLiveMilliseconds + std::max(delay, extra_liveness_ms_.load());
  for (const InstanceRow& instance : instances) {
    if (instance.id == instance_ || instance.heartbeat_age >= max_age) continue;
    stored.others.push_back(decode_key_status(instance.key_status).keys);
    stored.others.back().name = instance.name;
  }
  return stored;
}

absl::Status KeyringTable::write(Session& session, const Keyring& before, const Keyring& keyring) {
  const bool same = keyring == before;
  absl::Status status;
  if (!same) status = put_keyring(session, keyring, !database_.exclusive());
  if (status.ok()) status = update_fence(session, keyring);
  if (status.ok() && published_) {
    base::Lock lock(mutex_);
    const std::string text = encode(KeyStatus{own_.writes, *published_});
    lock.unlock();
    status = write_key_status(session, instance_, text);
  }
  // The keyring is unchanged, and a later heartbeat stores the key status.
  if (status.code() == kNoWrites && same) return absl::OkStatus();
  return status.ok() ? session.commit() : status;
}

absl::Status KeyringTable::scan(std::shared_ptr<const crypt::Keys> keys, crypt::ScanDepth depth,
                                crypt::ScanResult& out) {
  out.reset();
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Session> session, database_.connect({}));
  const absl::Cleanup rollback = [&] { session->rollback(); };
  KEELSON_RETURN_IF_ERROR(session->begin(Isolation::kSnapshot));
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<Loader> loader, Loader::open(*session, keys));
  out.revision = loader->header().revision;
  loader->count_into(&out);
  loader->rows(backends::Bucket::kKey, [](std::string_view, std::string_view) { return true; });
  KEELSON_RETURN_IF_ERROR(loader->failure());
  if (depth != crypt::ScanDepth::kWithLog) return absl::OkStatus();
  return count_log(*session, *keys, loader->header().at.seq, out);
}

void KeyringTable::writes_with(const std::string& mark) {
  base::Lock lock(mutex_);
  own_.writes = mark;
}

std::string KeyringTable::encoded_key_status() const {
  base::Lock lock(mutex_);
  return encode(own_);
}

absl::Status KeyringTable::sync_key_status(Session& session) {
  std::string current = encoded_key_status();
  {
    base::Lock lock(mutex_);
    if (current == stored_status_) return absl::OkStatus();
  }
  KEELSON_RETURN_IF_ERROR(write_key_status(session, instance_, current));
  base::Lock lock(mutex_);
  stored_status_ = std::move(current);
  return absl::OkStatus();
}

}  // namespace keelson::sql
