// Unlock, Proclaim, Resign and Leader: one KV request each, and no waiting.
#pragma once

#include <utility>
#include <variant>

#include "api/proto/v3election.pb.h"
#include "api/proto/v3lock.pb.h"
#include "shim/concurrency/operation.h"

namespace keelson::concurrency {

class SingleStep final : public Operation {
 public:
  using Request = std::variant<v3lockpb::UnlockRequest, v3electionpb::ProclaimRequest,
                               v3electionpb::ResignRequest, v3electionpb::LeaderRequest>;

  SingleStep(Environment& environment, transport::CallPtr call, Request request)
      : Operation(environment, std::move(call)), request_(std::move(request)) {}

 private:
  void run() override;
  void serve(const v3lockpb::UnlockRequest& request);
  void serve(const v3electionpb::ProclaimRequest& request);
  void serve(const v3electionpb::ResignRequest& request);
  void serve(const v3electionpb::LeaderRequest& request);

  const Request request_;
};

}  // namespace keelson::concurrency
