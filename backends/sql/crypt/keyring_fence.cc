#include "backends/sql/crypt/keyring_fence.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/sql/crypt/key_status.h"
#include "backends/sql/tables/bucket_rows.h"
#include "backends/sql/tables/instance_table.h"
#include "backends/sql/tables/log_table.h"

namespace keelson::sql {
namespace {

constexpr std::string_view kFenceKey = "mark";

absl::Status stale() {
  return error(kStaleKeyring, "the stored keyring has changed since this instance read it");
}

}  // namespace

std::string_view fence_of(const crypt::Keys& keys) {
  return keys.keyring().epoch > 0 ? std::string_view(keys.rules_digest()) : "";
}

absl::Status check_fence(Session& session, std::string_view fence) {
  KEELSON_ASSIGN_OR_RETURN(const std::optional<std::string> stored,
                           read_row(session, kFenceBucket, kFenceKey));
  return stored.value_or("") == fence ? absl::OkStatus() : stale();
}

absl::Status check_keyring(Session& session, const crypt::Keys& keys) {
  KEELSON_CHECK(session.in_transaction(), "the keyring cannot change meanwhile");
  KEELSON_RETURN_IF_ERROR(check_fence(session, fence_of(keys)));
  if (keys.keyring().epoch > 0 || !keys.encrypts()) return absl::OkStatus();
  bool equal = false;
  KEELSON_RETURN_IF_ERROR(session.execute("SELECT book FROM {s}seeds", {}, [&](const Row& row) {
    crypt::Keyring stored;
    equal = crypt::decode(row.text(0), stored) && stored.epoch == 0 &&
            std::ranges::equal(stored.seeds, keys.keyring().seeds, {}, &crypt::WrappedSeed::id,
                               &crypt::WrappedSeed::id);
  }));
  return equal ? absl::OkStatus() : stale();
}

absl::Status update_fence(Session& session, const crypt::Keyring& keyring) {
  KEELSON_CHECK(session.in_transaction(), "the fence changes with its keyring");
  const std::string mark = crypt::digest_rules(keyring.rules, keyring.epoch);
  if (absl::Status status = check_fence(session, mark); status.code() != kStaleKeyring)
    return status;
  KEELSON_RETURN_IF_ERROR(session.block_appends());
  return put_row(session, kFenceBucket, kFenceKey, mark);
}

absl::Status fence_legacy_instances(Session& session) {
  KEELSON_CHECK(session.in_transaction(), "no instance registers meanwhile");
  KEELSON_ASSIGN_OR_RETURN(const std::vector<InstanceRow> instances, read_instances(session));
  for (const InstanceRow& instance : instances) {
    if (!decode_key_status(instance.key_status).keys.legacy) continue;
    KEELSON_RETURN_IF_ERROR(session.block_appends());
    KEELSON_RETURN_IF_ERROR(fence_instance(session, instance.id));
  }
  return absl::OkStatus();
}

}  // namespace keelson::sql
