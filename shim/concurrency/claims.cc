#include "shim/concurrency/claims.h"

#include <algorithm>
#include <utility>

#include "api/base/status.h"
#include "shim/concurrency/queue_keys.h"

namespace keelson::concurrency {

void Claims::enter(const std::string& key, Worker::Task entered) {
  const auto [position, is_new] = claims_.try_emplace(key);
  Claim& claim = position->second;
  if (!is_new && claim.calls == 0) {
    claim.after_removal.emplace_back([this, key, entered] { enter(key, entered); });
    return;
  }
  ++claim.calls;
  entered();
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

void Claims::leave(const std::string& key, Worker::Task left) {
  constexpr int kRemovalAttempts = 50;
  Claim& claim = claims_.at(key);
  if (--claim.calls > 0) return left();
  claim.after_removal.push_back(std::move(left));
  if (claim.waiting <= claim.won) return release(key);
  remove(key, kRemovalAttempts);
}

void Claims::remove(const std::string& key, int attempts_left) {
  const Claim& claim = claims_.at(key);
  const auto on_response = [this, key, attempts_left](const auto& response) {
    // Overload is retried, as when a connection with many waiters closes, and so is a removal that
    // AuthEnable overtook. After an outage the client may have won with this key through another
    // member.
    const bool transient = response.status() == status_of(model::Error::kRequestTooManyRequests) ||
                           response.status() == status_of(model::Error::kUserEmpty);
    if (transient && attempts_left > 0) {
      return worker_.retry([this, key, attempts_left] { remove(key, attempts_left - 1); });
    }
    if (!response.ok()) {
      KEELSON_LOG(logger_, kWarn,
                  "failed to remove the key of a lock or election waiter; it stays queued until "
                  "it is deleted or its lease ends",
                  {"key", key.substr(0, 256)}, {"error", base::error_text(response.status())});
    }
    release(key);
  };
  // The caller may have lost the permission, and its key would then win with nobody to use it.
  claim.client->txn_as_server(delete_if_created(key, claim.waiting), on_response);
}

void Claims::release(const std::string& key) {
  const auto claim = claims_.extract(key);
  for (const Worker::Task& task : claim.mapped().after_removal) task();
}

}  // namespace keelson::concurrency
