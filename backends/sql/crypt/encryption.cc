#include "backends/sql/crypt/encryption.h"

#include <utility>

#include "api/base/status.h"
#include "api/base/wire.h"
#include "backends/sql/crypt/keyring_fence.h"
#include "backends/state/engine/engine.h"
#include "backends/state/engine/extensions.h"

namespace keelson::sql {

using crypt::Keys;

namespace {

// "" if no command names a protected key.
std::string encrypt_batch(const Keys& keys, const BatchId& id, std::string_view commands) {
  if (!keys.encrypts()) return "";
  crypt::SeedId seed;
  base::wire::Reader reader(commands);
  while (seed == crypt::SeedId() && reader.next()) seed = keys.seed_for_command(reader.bytes());
  if (seed == crypt::SeedId()) return "";
  std::string envelope;
  keys.encrypt(seed, context_of(id), commands, envelope);
  return encrypted_commands(envelope);
}

}  // namespace

absl::Status Encryption::start() {
  if (key_manager_ != nullptr) return key_manager_->open(keyring_table_);
  return keyring_table_.update([](const crypt::Keyring& keyring) {
    if (keyring.seeds.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "the stored data is encrypted; start the server with --encryption-config");
  });
}

std::shared_ptr<const Keys> Encryption::keys() const {
  return key_manager_ == nullptr ? writing() : key_manager_->keys();
}

std::shared_ptr<const Keys> Encryption::writing() const {
  base::Lock lock(mutex_);
  return writing_;
}

void Encryption::update_write_keys() {
  std::shared_ptr<const Keys> current = key_manager_->keys();
  base::Lock lock(mutex_);
  if (current == writing_) return;
  keyring_table_.writes_with(current->rules_digest());
  writing_ = std::move(current);
}

bool Encryption::adopt() {
  if (!configured()) return false;
  update_write_keys();
  return level_ < engine::kSealedLevel && writing()->encrypts() &&
         level_wanted_.exchange(engine::kSealedLevel) != engine::kSealedLevel;
}

absl::StatusOr<Position> Encryption::append(Session& session, Append batch,
                                            std::string& encrypted) {
  constexpr int kAttempts = 4;
  const std::string_view plain = batch.commands;
  for (int attempt = 1;; ++attempt) {
    const std::shared_ptr<const Keys> used = writing();
    encrypted = encrypt_batch(*used, batch.id, plain);
    batch.commands = encrypted.empty() ? plain : std::string_view(encrypted);
    if (configured() || !database_.exclusive()) batch.fence = fence_of(*used);
    absl::StatusOr<Position> after = session.append(batch);
    if (after.status().code() != kStaleKeyring || !configured() || attempt == kAttempts)
      return after;
    const absl::Status refreshed = key_manager_->keys() == used ? refresh() : absl::OkStatus();
    update_write_keys();
    if (writing() != used) continue;
    if (refreshed.ok()) return after;
    return error(kStaleKeyring,
                 base::error_text(after.status()) + ": " + base::error_text(refreshed));
  }
}

// Another instance may have written the row under a newer keyring.
absl::Status Encryption::open(const LogRow& row, std::string_view& commands) {
  if (try_open(row, commands).ok()) return absl::OkStatus();
  std::string context = "cannot read log batch " + std::to_string(row.after.seq);
  if (const absl::Status status = refresh(); !status.ok()) {
    context += " (reloading the keyring failed: " + base::error_text(status) + ")";
  }
  return base::with_context(context, try_open(row, commands));
}

absl::Status Encryption::try_open(const LogRow& row, std::string_view& commands) {
  const std::string_view envelope = envelope_of(row.commands);
  const std::shared_ptr<const Keys> current = keys();
  if (!envelope.empty()) {
    const Keys::DecryptResult result = current->decrypt(context_of(row.id), envelope, decrypted_);
    commands = decrypted_;
    if (result == Keys::DecryptResult::kOk) return absl::OkStatus();
    return absl::DataLossError(Keys::describe(result, envelope));
  }
  commands = row.commands;
  absl::Status status;
  base::wire::Reader reader(commands);
  while (current->encrypts() && status.ok() && reader.next())
    status = current->admit_plaintext_command(reader.bytes());
  return status;
}

absl::Status Encryption::refresh() {
  return configured() ? key_manager_->refresh() : absl::OkStatus();
}

void Encryption::observe_settings(std::string_view row) {
  model::SettingsRequest settings;
  level_ = engine::decode(row, settings) ? settings.level : 0;
}

void Encryption::observe_commands(std::span<const std::string_view> commands) {
  if (level_ >= engine::kSealedLevel || !configured()) return;
  for (std::string_view command : commands) {
    base::wire::Reader reader(command);
    while (reader.next()) {
      if (reader.field() == engine::kSettingsField) observe_settings(reader.bytes());
    }
  }
}

}  // namespace keelson::sql
