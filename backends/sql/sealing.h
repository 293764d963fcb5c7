// The SQL log's side of encryption (backends/crypt): batches are sealed on their way into the table
// `log` and opened when they are read.
//
// Processes that share a database get new keys at different times. None writes with a key before
// all live ones have it (SeedTable), or with a keyring that is outdated (keyring_fence.h). An entry
// of kSealedLevel stops processes of versions that cannot decrypt.
#pragma once

#include <atomic>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "api/base/mutex.h"
#include "backends/crypt/keys/key_manager.h"
#include "backends/sql/batch.h"
#include "backends/sql/seed_table.h"
#include "backends/sql/session.h"

namespace keelson::sql {

class Sealing {
 public:
  // `keeper` may be null: nothing is sealed then, and nothing opened. All outlive it.
  Sealing(crypt::Keeper* keeper, const Database& database, int64_t instance)
      : keeper_(keeper), database_(database), seeds_(database, instance) {}

  // On the starting thread, with a row in `instances` and before anything is read. "" or a
  // sentence.
  std::string start();
  // Whether anything may be sealed at all.
  bool possible() const { return keeper_ != nullptr && keeper_->configured(); }

  // --- any thread ---

  // For what is read.
  std::shared_ptr<const crypt::Keys> keys() const;
  // For what is written: those that adopt() has taken.
  std::shared_ptr<const crypt::Keys> writing() const;
  // The level that the log's entries need, see backends::Log::level().
  uint64_t level() const { return level_wanted_; }
  crypt::Keeper* keeper() { return keeper_; }
  SeedTable& seeds() { return seeds_; }

  // --- the log's thread, or the starting one ---

  // Writes with the keys in force from now on. True: level() has risen, the listener is to be told.
  bool adopt();
  // Session::append() under the keyring check. The commands are encrypted if one names a protected
  // key; `sealed` is then what was stored, otherwise "". Outdated keys are refreshed and the append
  // is repeated; kStaleKeyring: this instance cannot open the current keyring.
  SqlError append(Session& session, Session::Append batch, std::string& sealed, Position& out);
  // The commands of a row, which lie in it or here until the next call. "" or a sentence.
  std::string open(const LogRow& row, std::string_view& commands);
  // The state that was loaded, and what was read behind it: is an entry of the level among them?
  void look_at_settings(std::string_view row);
  void look_at(std::span<const std::string_view> commands);
  // Before the tables are read again.
  void refresh();

 private:
  void take_keys();
  SqlError append_once(Session& session, const Session::Append& batch, const crypt::Keys& keys,
                       Position& out);
  std::string open_once(const LogRow& row, std::string_view& commands);

  crypt::Keeper* const keeper_;
  const Database& database_;
  SeedTable seeds_;
  std::atomic<uint64_t> level_wanted_{0};
  uint64_t level_ = 0;
  std::string opened_;
  mutable base::Mutex mutex_;
  std::shared_ptr<const crypt::Keys> writing_ ABSL_GUARDED_BY(mutex_) =
      std::make_shared<const crypt::Keys>();
};

}  // namespace keelson::sql
