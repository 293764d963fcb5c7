// The base of the state machines that serve one Lock or Election call each.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/waiter.h"
#include "api/proto/rpc.pb.h"
#include "shim/concurrency/claims.h"
#include "shim/concurrency/local_client.h"
#include "shim/concurrency/worker.h"
#include "shim/watch/hub.h"

namespace keelson::concurrency {

class Operation;

// Shared by all operations.
struct Environment {
  rpc::ServiceContext& context;
  watch::Hub& hub;
  const transport::MethodTable methods;
  const std::shared_ptr<base::Executor> worker;
  std::atomic<size_t> backlog_bytes = 0;  // of requests posted to the worker
  // Worker thread only:
  Claims claims{*worker, context.logger};
  std::set<std::shared_ptr<Operation>> active = {};
  bool draining = false;      // from the shutdown on
  base::Waiter drained = {};  // stopped when `active` is empty then; waited for on any thread
};

// The error of a contender whose election key is gone.
absl::Status not_leader_error();

// Constructed on an I/O thread, destroyed on any thread, and otherwise used on the worker thread.
class Operation : public std::enable_shared_from_this<Operation> {
 public:
  Operation(Environment& environment, transport::CallPtr call);
  virtual ~Operation() = default;

  void start();
  // The client is gone or the server stops. Operations that do not wait run to their end.
  virtual void cancel() {}
  virtual void on_writable() {}
  // Ends the call. Only the first call has an effect.
  void finish(const absl::Status& status);

 protected:
  virtual void run() = 0;
  // A request to the store failed.
  virtual void fail(const absl::Status& status);
  // Watched events, or the end of a watch (`canceled`), for example by a compaction.
  virtual void on_watch(const etcdserverpb::WatchResponse&) {}

  // A callback for `client_` that passes the response to `next` and an error to fail(). It keeps
  // the operation alive, and does nothing once that has finished.
  template <class Next>
  auto then(Next next) {
    return [self = shared_from_this(), next = std::move(next)](const auto& response) {
      if (self->finished_) return;
      if (!response.ok()) return self->fail(response.status());
      next(*response);
    };
  }
  // Passes on `lease` or, if that is 0, a new lease, as etcd's sessions do.
  void with_lease(LeaseId lease, std::function<void(LeaseId)> next);
  // A range that outlasts elections and outages, unless the client requires a leader, and
  // the enabling of auth. Once it has succeeded, the call no longer depends on its token.
  void read(const etcdserverpb::RangeRequest& request,
            std::function<void(const etcdserverpb::RangeResponse&)> next);
  // Replaces the current watches. REQUIRES: the caller was just permitted to read these keys.
  void start_watching(std::vector<watch::WatchSpec> specs, watch::StreamOptions options = {});
  void stop_watching();
  void respond(const google::protobuf::Message& response);
  bool requires_leader() const { return call_->header("hasleader") == "true"; }

  Environment& environment_;
  const transport::CallPtr call_;
  const std::shared_ptr<LocalClient> client_;

 private:
  class Sink;

  bool finished_ = false;
  std::shared_ptr<Sink> sink_;  // null unless watching
};

}  // namespace keelson::concurrency
