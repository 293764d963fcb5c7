#include "shim/concurrency/single_step.h"

#include "shim/concurrency/queue_keys.h"

namespace keelson::concurrency {

namespace {

absl::Status missing_leader_error() {
  return absl::UnknownError("\"leader\" field must be provided");
}

template <class Response>
Response with_header(const etcdserverpb::ResponseHeader& header) {
  Response response;
  *response.mutable_header() = header;
  return response;
}

}  // namespace

void SingleStep::run() {
  std::visit([this](const auto& request) { this->serve(request); }, request_);
}

void SingleStep::serve(const v3lockpb::UnlockRequest& request) {
  const auto on_deleted = [this](const etcdserverpb::DeleteRangeResponse& deleted) {
    respond(with_header<v3lockpb::UnlockResponse>(deleted.header()));
  };
  client_->remove(request.key(), then(on_deleted));
}

void SingleStep::serve(const v3electionpb::ProclaimRequest& request) {
  if (!request.has_leader()) return fail(missing_leader_error());
  const auto on_put = [this](const etcdserverpb::TxnResponse& txn) {
    if (!txn.succeeded()) return fail(not_leader_error());
    respond(with_header<v3electionpb::ProclaimResponse>(txn.header()));
  };
  with_lease(request.leader().lease(), [this, &request, on_put](LeaseId lease) {
    const v3electionpb::LeaderKey& leader = request.leader();
    client_->txn(put_if_created(leader.key(), leader.rev(), request.value(), lease), then(on_put));
  });
}

void SingleStep::serve(const v3electionpb::ResignRequest& request) {
  if (!request.has_leader()) return fail(missing_leader_error());
  const auto on_deleted = [this](const etcdserverpb::TxnResponse& txn) {
    respond(with_header<v3electionpb::ResignResponse>(txn.header()));
  };
  client_->txn(delete_if_created(request.leader().key(), request.leader().rev()), then(on_deleted));
}

void SingleStep::serve(const v3electionpb::LeaderRequest& request) {
  const auto on_read = [this](const etcdserverpb::RangeResponse& range) {
    if (range.kvs().empty()) return fail(absl::UnknownError("election: no leader"));
    auto response = with_header<v3electionpb::LeaderResponse>(range.header());
    *response.mutable_kv() = range.kvs(0);
    respond(response);
  };
  client_->range(first_in_queue(request.name()), then(on_read));
}

}  // namespace keelson::concurrency
