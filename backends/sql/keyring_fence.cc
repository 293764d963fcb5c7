#include "backends/sql/keyring_fence.h"

#include <algorithm>
#include <string>
#include <vector>

#include "backends/sql/key_status.h"
#include "backends/sql/statements.h"

namespace keelson::sql {
namespace {

SqlError stale() {
  return {Failure::kStaleKeyring, "the stored keyring has changed since this instance read it"};
}

}  // namespace

std::string_view fence_of(const crypt::Keys& keys) {
  return keys.keyring().epoch > 0 ? std::string_view(keys.rules_digest()) : "";
}

SqlError check_fence(Session& session, std::string_view statement, std::string_view fence) {
  bool equal = fence.empty();
  SqlError error =
      session.execute(statement, {}, [&](const Row& row) { equal = row.bytes(0) == fence; });
  return !error.ok() || equal ? error : stale();
}

SqlError check_keyring(const Database& database, Session& session, const crypt::Keys& keys) {
  SqlError error = check_fence(session, database.expand(statements::kFence), fence_of(keys));
  if (!error.ok() || keys.keyring().epoch > 0 || !keys.encrypts()) return error;
  bool equal = false;
  error = session.execute(database.expand(statements::kKeyring), {}, [&](const Row& row) {
    crypt::Keyring stored;
    equal = crypt::decode(row.text(0), stored) && stored.epoch == 0 &&
            std::ranges::equal(stored.seeds, keys.keyring().seeds, {}, &crypt::WrappedSeed::id,
                               &crypt::WrappedSeed::id);
  });
  return !error.ok() || equal ? error : stale();
}

SqlError update_fence(const Database& database, Session& session, const crypt::Keyring& keyring) {
  const std::string mark = crypt::digest_rules(keyring.rules, keyring.epoch);
  SqlError error = check_fence(session, database.expand(statements::kFence), mark);
  if (error.failure != Failure::kStaleKeyring) return error;
  error = session.block_appends();
  const Param value = Bytes{mark};
  return error.ok() ? session.execute(database.expand(statements::kPutFence), {&value, 1}) : error;
}

SqlError fence_legacy_instances(const Database& database, Session& session) {
  std::vector<Param> instances;
  SqlError error =
      session.execute(database.expand(statements::kInstanceKeys), {}, [&](const Row& row) {
        if (decode_key_status(row.null(1) ? "" : row.text(1)).keys.legacy)
          instances.emplace_back(row.integer(0));
      });
  if (error.ok() && !instances.empty()) error = session.block_appends();
  for (const Param& id : instances) {
    if (error.ok()) error = session.execute(database.expand(statements::kFenceInstance), {&id, 1});
  }
  return error;
}

}  // namespace keelson::sql
