// The calls of etcd's API that following takes.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "api/base/ids.h"
#include "api/model/etcd_channel.h"
#include "api/model/key_value.h"
#include "cli/migrate/live/auth_plan.h"
#include "shim/client/client.h"

namespace keelson::migrate::live {

namespace pb = ::etcdserverpb;

struct Hash {
  uint32_t hash = 0;
  Revision compacted = 0;  // 0: never
};

struct LeaseState {
  bool there = false;
  int64_t granted_ttl = 0;  // seconds
  bool has_keys = false;    // when asked for
};

// One thread, but for shut(). No call is repeated: a transaction that has failed may have been
// applied, and only the caller can find that out.
class EtcdClient {
 public:
  // HashKV reads the whole store before it answers.
  static constexpr base::Duration kTimeout = std::chrono::minutes(5);
  explicit EtcdClient(model::Dial dial, base::Duration timeout = kTimeout);
  // Any thread: ends a call under way, and lets all later ones fail.
  void shut() { client_.shut(); }

  // Linearizable.
  absl::Status revision(Revision& out);
  // Behind every request that reached this server before, whoever sent it: by a lease that is
  // granted and revoked, which takes its place in the server's log and makes no revision.
  absl::Status barrier();
  // HashKV over all that is left of the revisions up to `at`. OutOfRange if `at` is compacted or
  // in the future.
  absl::Status hash(Revision at, Hash& out);
  // A server without the Auth service counts as one with auth disabled.
  absl::Status auth_status(AuthStatus& out);
  absl::Status change_auth(const model::AuthChange& change);
  // Whether `at` can still be read.
  absl::Status readable(Revision at, bool& out);
  // Keys in [first, end).
  absl::Status count(std::string_view first, std::string_view end, int64_t& out);
  // All keys, ascending, as they were at `at`, until the visitor says false.
  absl::Status each_key(Revision at, client::Client::KeyFn visit);
  // The revision that it made.
  absl::Status transact(const pb::TxnRequest& request, Revision& out);
  // Done already is done.
  absl::Status compact(Revision at);

  // Blocks until `on_response` returns false or the server ends the watch.
  absl::Status watch(const pb::WatchRequest& request,
                     const model::OnResponse<pb::WatchResponse>& on_response) {
    return client_.watch(request, on_response);
  }

  // All leases, and a revision at which that was so.
  absl::Status leases(std::vector<LeaseId>& out, Revision& at);
  absl::Status lease(LeaseId id, bool with_keys, LeaseState& out);
  // There already, or gone already, is done.
  absl::Status grant(LeaseId id, int64_t ttl) { return client_.grant(id, ttl); }
  absl::Status revoke(LeaseId id);
  // Renews all; `gone` are those that the server no longer has.
  absl::Status renew(std::span<const LeaseId> ids, std::vector<LeaseId>& gone);

 private:
  client::Client client_;
};

}  // namespace keelson::migrate::live
