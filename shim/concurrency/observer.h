// Observe: streams the values of an election's leaders, in order.
#pragma once

#include <string>

#include "api/proto/v3election.pb.h"
#include "shim/concurrency/operation.h"

namespace keelson::concurrency {

// Once the client has 1 MiB unread, the observer stops watching and later resumes with the current
// value. etcd too promises only order and the latest value.
class Observer final : public Operation {
 public:
  Observer(Environment& environment, transport::CallPtr call,
           const v3electionpb::LeaderRequest& request);

  void cancel() override;
  void on_writable() override;

 private:
  void run() override;
  void fail(const absl::Status& status) override;
  void on_watch(const etcdserverpb::WatchResponse& response) override;
  void follow(const etcdserverpb::ResponseHeader& header, const mvccpb::KeyValue& leader);
  void send(const etcdserverpb::ResponseHeader& header, const mvccpb::KeyValue& leader);

  const etcdserverpb::RangeRequest first_;
  bool has_leader_ = false;  // watches the leader's key, and otherwise the whole queue
  bool paused_ = false;
  std::string sent_key_;
  Revision sent_revision_ = 0;
};

}  // namespace keelson::concurrency
