// What other members ask below /raft: streams, single messages, snapshots. Statuses, texts and the
// order of the checks are etcd's.
#pragma once

#include <atomic>
#include <memory>

#include "api/base/http_stream.h"
#include "raft/peer/roster.h"
#include "raft/peer/snapshot_receiver.h"

namespace keelson::peer {

// Runs on io threads.
class Requests {
 public:
  Requests(const Shared& shared, Roster& roster, base::Threads& threads)
      : shared_(shared), roster_(roster), snapshots_(shared, roster, threads) {}

  // Null: the path is not one of these.
  base::HttpStreamHandler route(const base::HttpRequest& head);
  void stop() { snapshots_.stop(); }

 private:
  using Receiver = std::unique_ptr<base::HttpReceiver>;
  using Answer = std::shared_ptr<base::HttpAnswer>;

  // Null after it has refused the request.
  Receiver open_stream(const base::HttpRequest& head, const Answer& answer);
  Receiver take_message(const base::HttpRequest& head, const Answer& answer);
  Receiver take_snapshot(const base::HttpRequest& head, const Answer& answer);
  bool refuses(const base::HttpRequest& head, std::string_view method, base::HttpAnswer& answer);
  void meet(const base::HttpRequest& head);

  const Shared& shared_;
  Roster& roster_;
  SnapshotReceiver snapshots_;
  // Bytes of all posted messages that are still being read; they share one limit.
  const std::shared_ptr<std::atomic<size_t>> posted_bytes_ =
      std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace keelson::peer
