// A running etcd or Keelson, for commands that must outlast its change of leader.
#pragma once

#include <memory>
#include <string>

#include "api/base/clock.h"
#include "shim/client/client.h"

namespace keelson::undo {

// The calls block, and fail like those of model::Channel. Once the server has responded, all but
// watch() are repeated for some seconds after a transient error. A transaction may therefore be
// applied, and then fail its own comparisons. One thread at a time.
class Server {
 public:
  // Connects at the first call. `clock` must outlive it.
  Server(model::Dial dial, const base::Clock& clock);

  // Another connection to the same server, for another thread.
  Server duplicate() const;
  const base::Clock& clock() const { return clock_; }

  template <class Request, class Response>
  absl::Status call(const Request& request, Response& response) {
    return client_->call(request, response);
  }
  absl::Status grant(LeaseId id, int64_t ttl_seconds) { return client_->grant(id, ttl_seconds); }
  // The current revision. `key` is one that the caller may read.
  absl::StatusOr<Revision> revision(const std::string& key) { return client_->probe(key, 0); }

  // Fails with a transient error if the server is silent for some seconds.
  absl::Status watch(const etcdserverpb::WatchRequest& request,
                     const model::OnResponse<etcdserverpb::WatchResponse>& on_response);

  // Shows `wants` each key of the range without its value, ascending, and passes those that it
  // wants to `visit` with their values, until that returns false. See client::RangeQuery.
  using KeyFn = client::Client::KeyFn;
  absl::Status read_keys(model::KeyRange range, Revision revision, KeyFn wants, KeyFn visit);

 private:
  static constexpr int64_t kMostValuesPerPage = 128;

  // Returns whether `visit` wants more.
  absl::StatusOr<bool> read_wanted(const etcdserverpb::RangeResponse& keys, Revision revision,
                                   KeyFn wants, KeyFn visit);

  model::Dial dial_;
  const base::Clock& clock_;
  std::unique_ptr<client::Client> client_;
  client::PageSize value_pages_{client::PageSize::kCautious, kMostValuesPerPage};
};

}  // namespace keelson::undo
