// The calls of etcd's API that following takes.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "api/base/ids.h"
#include "api/model/etcd_channel.h"
#include "api/model/key_value.h"
#include "cli/migrate/live/auth_plan.h"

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

// One thread, but for shut(). Connects when it has to; a connection that was lost is made anew by
// the next call.
class EtcdClient {
 public:
  // HashKV reads the whole store before it answers.
  static constexpr base::Duration kTimeout = std::chrono::minutes(5);
  explicit EtcdClient(model::Dial dial, base::Duration timeout = kTimeout)
      : dial_(std::move(dial)), timeout_(timeout) {}
  // Any thread: ends a call under way, and lets all later ones fail.
  void shut();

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
  // All keys, ascending, as they were at `at`, until the visitor says false. They are asked for in
  // pages that an answer can hold, whatever their size.
  using KeyFn = std::function<bool(const model::KeyValue&)>;
  absl::Status each_key(Revision at, const KeyFn& visit);
  // The revision that it made.
  absl::Status transact(const pb::TxnRequest& request, Revision& out);
  // Done already is done.
  absl::Status compact(Revision at);

  // Blocks until `on_response` returns false or the server ends the watch.
  absl::Status watch(const pb::WatchRequest& request,
                     const model::OnResponse<pb::WatchResponse>& on_response);

  // All leases, and a revision at which that was so.
  absl::Status leases(std::vector<LeaseId>& out, Revision& at);
  absl::Status lease(LeaseId id, bool with_keys, LeaseState& out);
  // There already, or gone already, is done.
  absl::Status grant(LeaseId id, int64_t ttl);
  absl::Status revoke(LeaseId id);
  // Renews all; `gone` are those that the server no longer has.
  absl::Status renew(std::span<const LeaseId> ids, std::vector<LeaseId>& gone);

 private:
  // Runs `rpc` on the channel, which is opened on demand and dropped after a transient error.
  absl::Status with_channel(const std::function<absl::Status(model::Channel&)>& rpc);
  template <class Request, class Response>
  absl::Status call(const Request& request, Response& response);
  // Reads at revision `at` (0: the latest) and returns the server's revision in `now`.
  absl::Status probe(Revision at, Revision& now);
  struct Page;
  absl::Status read_page(Revision at, Page& page, const KeyFn& visit);

  absl::Status connect();

  const model::Dial dial_;
  const base::Duration timeout_;
  std::mutex mutex_;  // of what follows; only shut() looks from another thread
  std::unique_ptr<model::Channel> channel_;  // null: none
  bool shut_ = false;
};

}  // namespace keelson::migrate::live
