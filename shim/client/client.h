// The client of etcd's API for live migration, undo, restore and discovery: it connects on demand,
// repeats calls as far as its policy allows, and reads ranges in pages.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/base/clock.h"
#include "api/base/ids.h"
#include "api/base/mutex.h"
#include "api/model/etcd_channel.h"
#include "api/model/key_range.h"
#include "api/model/key_value.h"

namespace mvccpb {
class KeyValue;
}  // namespace mvccpb

namespace keelson::client {

// A call whose latest attempt has failed at every endpoint.
struct FailedCall {
  absl::Status status;  // of the last endpoint
  int attempts = 0;
  base::Duration elapsed{0};   // since the call began; 0 without ClientOptions::clock
  bool has_responded = false;  // an earlier call of this client has succeeded
};

// Either waits and returns true, for another attempt, or returns false. A write that has failed may
// still have been applied, so only a caller whose writes can be repeated may return true for them.
using RetryPolicy = std::function<bool(const FailedCall&)>;

struct ClientOptions {
  std::vector<model::Dial> endpoints;  // at least one; after an error, the next is tried at once
  base::Duration timeout;              // see model::Dial
  RetryPolicy retry = [](const FailedCall&) { return false; };
  const base::Clock* clock = nullptr;  // outlives the client
};

// How many keys the next page asks for. A server counts the whole range for each page, so a page
// should have many. But one of large values burdens both sides long before it is refused.
class PageSize {
 public:
  // So many of the largest values that etcd accepts by default fit into a response.
  static constexpr int64_t kCautious = 32;

  PageSize(int64_t first, int64_t largest) : keys_(first), largest_(largest) {}

  int64_t keys() const { return keys_; }
  void adapt_to(const etcdserverpb::RangeResponse& full_page);
  // After a page was too large. False if that had only one key.
  bool shrink();

 private:
  int64_t keys_, largest_;
};

struct RangeQuery {
  model::KeyRange range;
  Revision revision = 0;  // 0 reads each page as it is then, so no compaction can get in the way
  bool keys_only = false;
};

// The calls block, and fail like those of model::Channel. One thread at a time, but for shut().
class Client {
 public:
  explicit Client(ClientOptions options);

  // Another connection to the same servers, for another thread.
  std::unique_ptr<Client> duplicate() const;
  // Cancels the call in flight and fails all later ones.
  void shut();

  // Under any policy, a write that exceeds the rate of a quota waits: it has had no effect.
  using Rpc = absl::FunctionRef<absl::Status(model::Channel&)>;
  absl::Status run(Rpc rpc);
  template <class Request, class Response>
  absl::Status call(const Request& request, Response& response) {
    return run([&](model::Channel& channel) { return channel.call(request, response); });
  }
  absl::Status watch(const etcdserverpb::WatchRequest& request,
                     const model::OnResponse<etcdserverpb::WatchResponse>& on_response);

  // Reads `key` at the revision `at`, where 0 is the latest, and returns the server's revision.
  absl::StatusOr<Revision> probe(std::string_view key, Revision at);
  // Succeeds if the lease exists already.
  absl::Status grant(LeaseId id, int64_t ttl_seconds);

  // These pass the range to `visit` in ascending order, until that returns false or an error, and
  // return whether it wanted all. `size` keeps what they have learned for the next range.
  using PageFn = absl::FunctionRef<absl::StatusOr<bool>(const etcdserverpb::RangeResponse&)>;
  using KeyFn = absl::FunctionRef<bool(const model::KeyValue&)>;
  absl::StatusOr<bool> read_pages(const RangeQuery& query, PageSize& size, PageFn visit);
  absl::StatusOr<bool> read_keys(const RangeQuery& query, PageSize& size, KeyFn visit);

 private:
  absl::Status try_endpoints(Rpc rpc);
  absl::StatusOr<model::Channel*> connect();
  void disconnect();
  base::MonotonicTime now() const;

  const ClientOptions options_;
  size_t endpoint_ = 0;  // the one in use
  bool has_responded_ = false;
  base::Mutex mutex_;
  std::unique_ptr<model::Channel> channel_ ABSL_GUARDED_BY(mutex_);  // null until it is needed
  bool is_shut_ ABSL_GUARDED_BY(mutex_) = false;
};

// The result points into `kv`.
model::KeyValue view_of(const mvccpb::KeyValue& kv);

}  // namespace keelson::client
