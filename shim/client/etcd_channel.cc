#include "shim/client/etcd_channel.h"

#include <grpcpp/channel.h>

#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "api/proto/diagnostics.grpc.pb.h"
#include "api/proto/rpc.grpc.pb.h"
#include "shim/client/auth_change.h"
#include "shim/client/connection.h"
#include "shim/client/stream.h"

namespace keelson::client {

namespace {

namespace pb = ::etcdserverpb;

class EtcdChannel final : public model::Channel {
 public:
  explicit EtcdChannel(std::unique_ptr<Connection> connection)
      : connection_(std::move(connection)) {}

  absl::Status call(const pb::RangeRequest& in, pb::RangeResponse& out) override {
    return connection_->call([&](auto* context) { return kv_.Range(context, in, &out); });
  }
  absl::Status call(const pb::PutRequest& in, pb::PutResponse& out) override {
    return connection_->call([&](auto* context) { return kv_.Put(context, in, &out); });
  }
  absl::Status call(const pb::TxnRequest& in, pb::TxnResponse& out) override {
    return connection_->call([&](auto* context) { return kv_.Txn(context, in, &out); });
  }
  absl::Status call(const pb::CompactionRequest& in, pb::CompactionResponse& out) override {
    return connection_->call([&](auto* context) { return kv_.Compact(context, in, &out); });
  }
  absl::Status call(const pb::LeaseGrantRequest& in, pb::LeaseGrantResponse& out) override {
    return connection_->call([&](auto* context) { return lease_.LeaseGrant(context, in, &out); });
  }
  absl::Status call(const pb::LeaseRevokeRequest& in, pb::LeaseRevokeResponse& out) override {
    return connection_->call([&](auto* context) { return lease_.LeaseRevoke(context, in, &out); });
  }
  absl::Status call(const pb::LeaseTimeToLiveRequest& in,
                    pb::LeaseTimeToLiveResponse& out) override {
    return connection_->call(
        [&](auto* context) { return lease_.LeaseTimeToLive(context, in, &out); });
  }
  absl::Status call(const pb::LeaseLeasesRequest& in, pb::LeaseLeasesResponse& out) override {
    return connection_->call([&](auto* context) { return lease_.LeaseLeases(context, in, &out); });
  }
  absl::Status call(const pb::HashKVRequest& in, pb::HashKVResponse& out) override {
    return connection_->call([&](auto* context) { return maintenance_.HashKV(context, in, &out); });
  }
  absl::Status call(const pb::AlarmRequest& in, pb::AlarmResponse& out) override {
    return connection_->call([&](auto* context) { return maintenance_.Alarm(context, in, &out); });
  }
  absl::Status call(const pb::AuthStatusRequest& in, pb::AuthStatusResponse& out) override {
    return connection_->call([&](auto* context) { return auth_.AuthStatus(context, in, &out); });
  }
  absl::Status call(const QuotasRequest& in, QuotasResponse& out) override {
    Diagnostics::Stub stub(connection_->channel());
    return connection_->call([&](auto* context) { return stub.Quotas(context, in, &out); });
  }
  absl::Status change_auth(const model::AuthChange& change) override {
    return send_auth_change(*connection_, change);
  }

  absl::Status watch(const pb::WatchRequest& request,
                     const model::OnResponse<pb::WatchResponse>& on_response) override {
    return connection_->call_without_deadline([&](grpc::ClientContext* context) {
      StreamRunner runner(context, connection_->timeout());
      return runner.exchange(*watch_.PrepareAsyncWatch(context, runner.queue()),
                             std::span(&request, 1), on_response);
    });
  }
  absl::Status keep_alive(
      const std::vector<pb::LeaseKeepAliveRequest>& requests,
      const model::OnResponse<pb::LeaseKeepAliveResponse>& on_response) override {
    return connection_->call_without_deadline([&](grpc::ClientContext* context) {
      StreamRunner runner(context, connection_->timeout());
      return runner.exchange(*lease_.PrepareAsyncLeaseKeepAlive(context, runner.queue()),
                             std::span(requests), on_response);
    });
  }

  void shut() override { connection_->shut(); }

 private:
  const std::unique_ptr<Connection> connection_;
  pb::KV::Stub kv_{connection_->channel()};
  pb::Watch::Stub watch_{connection_->channel()};
  pb::Lease::Stub lease_{connection_->channel()};
  pb::Maintenance::Stub maintenance_{connection_->channel()};
  pb::Auth::Stub auth_{connection_->channel()};
};

}  // namespace

model::Dial dial_to(const Target& target) {
  return [target](base::Duration timeout) -> absl::StatusOr<std::unique_ptr<model::Channel>> {
    KEELSON_ASSIGN_OR_RETURN(auto connection, Connection::open(target, timeout));
    return std::make_unique<EtcdChannel>(std::move(connection));
  };
}

}  // namespace keelson::client
