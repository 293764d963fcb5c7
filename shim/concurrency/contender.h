// Lock and Campaign: add a key to the queue, and wait until it is the oldest.
#pragma once

#include <string>

#include "api/proto/v3election.pb.h"
#include "api/proto/v3lock.pb.h"
#include "shim/concurrency/operation.h"

namespace keelson::concurrency {

// Watches only its own key and its predecessor's, so a release wakes one waiter.
class Contender final : public Operation {
 public:
  Contender(Environment& environment, transport::CallPtr call,
            const v3lockpb::LockRequest& request);
  Contender(Environment& environment, transport::CallPtr call,
            const v3electionpb::CampaignRequest& request);

  void cancel() override;

 private:
  enum class State {
    kStarting,  // has no claim yet
    kJoining,   // the key may or may not exist, so a cancellation has to wait
    kWaiting,
    kLeaving,
  };

  void run() override;
  void fail(const absl::Status& status) override;
  void on_watch(const etcdserverpb::WatchResponse&) override { check_position(); }
  void join();
  void on_joined(const etcdserverpb::TxnResponse& response);
  void check_position();
  void on_position(const etcdserverpb::RangeResponse& response);
  void win(const etcdserverpb::ResponseHeader& header);

  const bool is_lock_;
  const std::string name_;
  LeaseId lease_;
  std::string value_, key_;
  Revision created_ = 0;  // of the key
  etcdserverpb::ResponseHeader joined_;
  State state_ = State::kStarting;
  bool cancelled_ = false;
};

}  // namespace keelson::concurrency
