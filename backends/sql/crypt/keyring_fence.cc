#include "backends/sql/crypt/keyring_fence.h"

#include <optional>
#include <string>

#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/sql/tables/bucket_rows.h"

namespace keelson::sql {
namespace {

constexpr std::string_view kFenceKey = "mark";

}  // namespace

std::string_view fence_of(const crypt::Keys& keys) {
  return keys.keyring().epoch > 0 ? std::string_view(keys.rules_digest()) : "";
}

absl::Status check_fence(Session& session, std::string_view fence) {
  KEELSON_ASSIGN_OR_RETURN(const std::optional<std::string> stored,
                           read_row(session, kFenceBucket, kFenceKey));
  if (stored.value_or("") == fence) return absl::OkStatus();
  return error(kStaleKeyring, "the stored keyring has changed since this instance read it");
}

absl::Status check_keyring(Session& session, const crypt::Keys& keys) {
  KEELSON_CHECK(session.in_transaction(), "the keyring cannot change meanwhile");
  return check_fence(session, fence_of(keys));
}

absl::Status update_fence(Session& session, const crypt::Keyring& keyring) {
  KEELSON_CHECK(session.in_transaction(), "the fence changes with its keyring");
  const std::string mark = crypt::digest_rules(keyring.rules, keyring.epoch);
  if (absl::Status status = check_fence(session, mark); status.code() != kStaleKeyring)
    return status;
  KEELSON_RETURN_IF_ERROR(session.block_appends());
  return put_row(session, kFenceBucket, kFenceKey, mark);
}

}  // namespace keelson::sql
