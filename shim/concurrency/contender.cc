#include "shim/concurrency/contender.h"

#include <utility>

#include "shim/concurrency/queue_keys.h"

namespace keelson::concurrency {

Contender::Contender(Environment& environment, transport::CallPtr call,
                     const v3lockpb::LockRequest& request)
    : Operation(environment, std::move(call)),
      is_lock_(true),
      name_(request.name()),
      lease_(request.lease()) {}

Contender::Contender(Environment& environment, transport::CallPtr call,
                     const v3electionpb::CampaignRequest& request)
    : Operation(environment, std::move(call)),
      is_lock_(false),
      name_(request.name()),
      lease_(request.lease()),
      value_(request.value()) {}

void Contender::run() {
  with_lease(lease_, [this](LeaseId lease) {
    lease_ = lease;
    key_ = contender_key(name_, lease_);
    environment_.claims.enter(key_, [this, self = shared_from_this()] { join(); });
  });
}

void Contender::cancel() {
  cancelled_ = true;
  // Only at a shutdown is a client left to see the error.
  if (state_ == State::kWaiting) fail(status_of(model::Error::kStopped));
}

// The error follows the removal of the key, so that a retry on another member cannot race with it.
void Contender::fail(const absl::Status& status) {
  const State before = std::exchange(state_, State::kLeaving);
  if (before == State::kLeaving) return;
  if (before == State::kStarting) return Operation::fail(status);
  stop_watching();
  environment_.claims.leave(key_,
                            [this, self = shared_from_this(), status] { Operation::fail(status); });
}

void Contender::join() {
  state_ = State::kJoining;
  if (cancelled_) return fail(status_of(model::Error::kStopped));
  etcdserverpb::TxnRequest txn = put_if_created(key_, 0, std::exchange(value_, {}), lease_);
  // Saves a read when there is no contention, and rejects a caller who may not read the queue.
  *txn.add_success()->mutable_request_range() = first_in_queue(name_);
  etcdserverpb::RangeRequest& own = *txn.add_success()->mutable_request_range();
  own.set_key(key_);
  own.set_keys_only(true);
  // Unlike in etcd, a repeated call always puts the key too: see claims.h. Lock keeps the value.
  if (is_lock_) {
    *txn.mutable_failure() = txn.success();
    txn.mutable_failure(0)->mutable_request_put()->set_ignore_value(true);
  } else {
    txn.clear_compare();
  }
  client_->txn(txn, then([this](const auto& response) { on_joined(response); }));
}

void Contender::on_joined(const etcdserverpb::TxnResponse& response) {
  state_ = State::kWaiting;
  client_->keep_user();
  joined_ = response.header();
  created_ = response.responses(2).response_range().kvs(0).create_revision();
  environment_.claims.count_join(key_, created_);
  const bool first = response.responses(1).response_range().kvs(0).create_revision() == created_;
  // An older key at the front may be held already; cancelling this call must not release it.
  if (created_ == joined_.revision() || !first)
    environment_.claims.set_waiting(key_, created_, client_);
  if (cancelled_) return cancel();
  if (first) return win(joined_);
  check_position();
}

void Contender::check_position() {
  stop_watching();
  read(last_two_in_queue(name_, created_), [this](const auto& response) { on_position(response); });
}

void Contender::on_position(const etcdserverpb::RangeResponse& response) {
  if (state_ != State::kWaiting) return;
  if (response.kvs().empty() || response.kvs(0).key() != key_) {
    return fail(is_lock_ ? absl::UnknownError("mutex: session is expired") : not_leader_error());
  }
  if (response.kvs_size() == 1) return win(response.header());
  const auto deletion_of = [&response](const std::string& key) {
    watch::WatchSpec spec{.key = key, .start = response.header().revision() + 1};
    spec.view.no_put = true;
    return spec;
  };
  start_watching({deletion_of(key_), deletion_of(response.kvs(1).key())});
}

void Contender::win(const etcdserverpb::ResponseHeader& header) {
  if (call_->cancelled()) return cancel();
  state_ = State::kLeaving;
  environment_.claims.set_won(key_, created_);
  environment_.claims.leave(key_, [] {});
  if (is_lock_) {
    v3lockpb::LockResponse response;
    *response.mutable_header() = header;
    response.set_key(key_);
    return respond(response);
  }
  v3electionpb::CampaignResponse response;
  *response.mutable_header() = joined_;  // as in etcd, however long the wait was
  v3electionpb::LeaderKey& leader = *response.mutable_leader();
  leader.set_name(name_);
  leader.set_key(key_);
  leader.set_rev(created_);
  leader.set_lease(lease_);
  respond(response);
}

}  // namespace keelson::concurrency
