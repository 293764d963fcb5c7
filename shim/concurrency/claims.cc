#include "shim/concurrency/claims.h"

#include <algorithm>
#include <array>
#include <utility>

#include "api/base/status.h"
#include "shim/concurrency/queue_keys.h"

namespace keelson::concurrency {
namespace {

bool is_denied(const absl::Status& status) {
  using model::Error;
  return std::ranges::any_of(std::array{Error::kPermissionDenied, Error::kUserEmpty,
                                        Error::kInvalidAuthToken, Error::kAuthOldRevision},
                             [&status](Error error) { return status == status_of(error); });
}

}  // namespace

void Claims::enter(const std::string& key, Task entered) {
  const auto [position, is_new] = claims_.try_emplace(key);
  Claim& claim = position->second;
  if (!is_new && claim.calls == 0) {
    claim.after_removal.emplace_back([this, key, entered] { enter(key, entered); });
    return;
  }
  ++claim.calls;
  entered();
}

void Claims::count_join(const std::string& key, Revision created) {
  Claim& claim = claims_.at(key);
  if (created > claim.joined) {
    claim.joined = created;
    claim.joins = 0;
  }
  if (created == claim.joined) ++claim.joins;
}

void Claims::set_waiting(const std::string& key, Revision created,
                         std::shared_ptr<LocalClient> client) {
  Claim& claim = claims_.at(key);
  claim.waiting = std::max(claim.waiting, created);
  claim.client = std::move(client);
}

void Claims::set_won(const std::string& key, Revision created) {
  Claim& claim = claims_.at(key);
  claim.won = std::max(claim.won, created);
}

void Claims::leave(const std::string& key, Task left) {
  constexpr int kRemovalAttempts = 50;
  Claim& claim = claims_.at(key);
  if (--claim.calls > 0) return left();
  claim.after_removal.push_back(std::move(left));
  if (claim.waiting <= claim.won) return release(key);
  remove(key, /*as_server=*/false, kRemovalAttempts);
}

void Claims::remove(const std::string& key, bool as_server, int attempts_left) {
  const Claim& claim = claims_.at(key);
  const auto on_response = [this, key, as_server, attempts_left](const auto& response) {
    if (!as_server && is_denied(response.status())) return remove(key, true, attempts_left);
    // Overload is retried, as when a connection with many waiters closes, and so is a removal that
    // AuthEnable overtook. After an outage the client may have won with this key through another
    // member.
    const bool transient = response.status() == status_of(model::Error::kRequestTooManyRequests) ||
                           response.status() == status_of(model::Error::kUserEmpty);
    if (transient && attempts_left > 0) {
      post(
          worker_,
          [this, key, as_server, attempts_left] { remove(key, as_server, attempts_left - 1); },
          kRetryDelay);
      return;
    }
    if (!response.ok()) {
      KEELSON_LOG(logger_, kWarn,
                  "failed to remove the key of a lock or election waiter; it stays queued until "
                  "it is deleted or its lease ends",
                  {"key", key.substr(0, 256)}, {"error", base::error_text(response.status())});
    }
    release(key);
  };
  etcdserverpb::TxnRequest txn = delete_if_created(key, claim.waiting);
  if (!as_server) return claim.client->undo(txn, on_response);
  etcdserverpb::Compare& unshared = *txn.add_compare();
  unshared.set_key(key);
  unshared.set_target(etcdserverpb::Compare::VERSION);
  unshared.set_version(claim.joins);
  claim.client->undo_as_server(txn, on_response);
}

void Claims::release(const std::string& key) {
  const auto claim = claims_.extract(key);
  for (const Task& task : claim.mapped().after_removal) task();
}

}  // namespace keelson::concurrency
