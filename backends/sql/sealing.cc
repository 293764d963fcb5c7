#include "backends/sql/sealing.h"

#include <utility>

#include "api/base/status.h"
#include "api/base/wire.h"
#include "backends/engine/engine.h"
#include "backends/engine/extensions.h"
#include "backends/sql/keyring_fence.h"

namespace keelson::sql {

using crypt::Keys;

namespace {

// "" if no command names a protected key.
std::string seal(const Keys& keys, const BatchId& id, std::string_view commands) {
  if (!keys.protect()) return "";
  crypt::SeedId seed;
  base::wire::Reader reader(commands);
  while (seed == crypt::SeedId() && reader.next()) seed = keys.writer_of_command(reader.bytes());
  if (seed == crypt::SeedId()) return "";
  std::string envelope;
  keys.seal(seed, place_of(id), commands, envelope);
  return sealed_commands(envelope);
}

}  // namespace

std::string Sealing::start() {
  if (keeper_ != nullptr) return keeper_->open(seeds_);
  return seeds_.update([](const crypt::SeedBook& book) -> std::string {
    if (book.seeds.empty()) return "";
    return "the stored data are sealed, and only a server with --encryption-config reads them";
  });
}

std::shared_ptr<const Keys> Sealing::keys() const {
  return keeper_ == nullptr ? writing() : keeper_->keys();
}

std::shared_ptr<const Keys> Sealing::writing() const {
  base::Lock lock(mutex_);
  return writing_;
}

void Sealing::take_keys() {
  std::shared_ptr<const Keys> now = keeper_->keys();
  base::Lock lock(mutex_);
  if (now == writing_) return;
  seeds_.writes_with(now->mark());
  writing_ = std::move(now);
}

bool Sealing::adopt() {
  if (!possible()) return false;
  take_keys();
  return level_ < engine::kSealedLevel && writing()->protect() &&
         level_wanted_.exchange(engine::kSealedLevel) != engine::kSealedLevel;
}

SqlError Sealing::append(Session& session, Session::Append batch, std::string& sealed,
                         Position& out) {
  constexpr int kAttempts = 4;
  const std::string_view plain = batch.commands;
  for (int attempt = 1;; ++attempt) {
    const std::shared_ptr<const Keys> used = writing();
    sealed = seal(*used, batch.id, plain);
    batch.commands = sealed.empty() ? plain : std::string_view(sealed);
    if (possible() || !database_.exclusive()) batch.fence = fence_of(*used);
    SqlError error = append_once(session, batch, *used, out);
    if (error.failure != Failure::kStaleKeyring || !possible() || attempt == kAttempts)
      return error;
    const std::string reason = keeper_->keys() == used ? keeper_->refresh() : "";
    take_keys();
    if (writing() == used) return {error.failure, error.text + ": " + reason};
  }
}

// Earlier releases change a legacy keyring without updating the fence. They take the head's lock
// between adding a seed and removing the old one, so the keyring itself is read under that lock.
SqlError Sealing::append_once(Session& session, const Session::Append& batch, const Keys& keys,
                              Position& out) {
  if (keys.keyring().epoch > 0 || !keys.protect()) return session.append(batch, out);
  SqlError error = session.begin();
  if (error.ok()) error = session.append(batch, out);
  if (error.ok()) error = check_keyring(database_, session, keys);
  if (error.ok()) error = session.commit();
  session.rollback();
  return error;
}

// Another instance may have written the row under a newer keyring.
std::string Sealing::open(const LogRow& row, std::string_view& commands) {
  if (open_once(row, commands).empty()) return "";
  refresh();
  const std::string error = open_once(row, commands);
  return error.empty() ? "" : error + ", batch " + std::to_string(row.after.seq) + " of the log";
}

std::string Sealing::open_once(const LogRow& row, std::string_view& commands) {
  const std::string_view envelope = envelope_of(row.commands);
  const std::shared_ptr<const Keys> now = keys();
  if (!envelope.empty()) {
    const Keys::Opened result = now->open(place_of(row.id), envelope, opened_);
    commands = opened_;
    return result == Keys::Opened::kOpened ? "" : Keys::why_not(result, envelope);
  }
  commands = row.commands;
  absl::Status status;
  base::wire::Reader reader(commands);
  while (now->protect() && status.ok() && reader.next())
    status = now->admit_plain_command(reader.bytes());
  return base::error_text(status);
}

void Sealing::refresh() {
  if (possible()) (void)keeper_->refresh();  // what then does not open tells
}

void Sealing::look_at_settings(std::string_view row) {
  model::SettingsRequest settings;
  level_ = engine::decode(row, settings) ? settings.level : 0;
}

void Sealing::look_at(std::span<const std::string_view> commands) {
  if (level_ >= engine::kSealedLevel || !possible()) return;
  for (std::string_view command : commands) {
    base::wire::Reader reader(command);
    while (reader.next()) {
      if (reader.field() == engine::kSettingsField) look_at_settings(reader.bytes());
    }
  }
}

}  // namespace keelson::sql
