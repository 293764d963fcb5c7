// A running etcd or Keelson, for commands that must outlast its change of leader.
#pragma once

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "api/base/clock.h"
#include "api/base/ids.h"
#include "api/model/etcd_channel.h"
#include "api/model/key_range.h"
#include "api/model/key_value.h"

namespace mvccpb {
class KeyValue;
}  // namespace mvccpb

namespace keelson::undo {

// The result points into `kv`.
model::KeyValue view_of(const mvccpb::KeyValue& kv);

// The calls block, and fail like those of model::Channel. One thread at a time.
class Server {
 public:
  // Connects at the first call. `clock` must outlive it.
  Server(model::Dial dial, const base::Clock& clock) : dial_(std::move(dial)), clock_(clock) {}

  // Another connection to the same server, for another thread.
  Server duplicate() const;
  const base::Clock& clock() const { return clock_; }
  // For a call that is not repeated. Valid until the next call of this object.
  absl::StatusOr<model::Channel*> channel();

  // Once the server has responded, these repeat a call for some seconds after a transient error. A
  // transaction may therefore be applied, and then fail its own comparisons.
  absl::Status call(const etcdserverpb::RangeRequest&, etcdserverpb::RangeResponse&);
  absl::Status call(const etcdserverpb::TxnRequest&, etcdserverpb::TxnResponse&);

  // Fails with a transient error if the server is silent for some seconds.
  absl::Status watch(const etcdserverpb::WatchRequest& request,
                     const model::OnResponse<etcdserverpb::WatchResponse>& on_response);

  // The current revision. `key` is one that the caller may read.
  absl::StatusOr<Revision> revision(const std::string& key);

  // Shows `wants` each key of the range without its value, ascending, and passes those that it
  // wants to `visit` with their values, until that returns false. Revision 0 reads each page of
  // keys as it is then, so that no compaction can get in the way.
  using KeyFn = absl::FunctionRef<bool(const model::KeyValue&)>;
  absl::Status read_keys(model::KeyRange range, Revision revision, KeyFn wants, KeyFn visit);

 private:
  template <class Request, class Response>
  absl::Status repeat(const Request& request, Response& response);
  // Returns whether `visit` wants more.
  absl::StatusOr<bool> read_values(model::KeyRange range, Revision revision, KeyFn visit);

  model::Dial dial_;
  const base::Clock& clock_;
  std::unique_ptr<model::Channel> channel_;
  bool has_responded_ = false;
};

}  // namespace keelson::undo
