// Connects a model::Channel to a fake server in the same process.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "api/model/etcd_channel.h"
#include "api/proto/rpc.pb.h"
#include "cli/migrate/live/auth_plan.h"

namespace keelson::migrate::live {

namespace pb = ::etcdserverpb;

// Forwards each call to the matching overload of Server::serve(). Any other call fails the test.
template <class Server>
class FakeChannel final : public model::Channel {
 public:
  explicit FakeChannel(Server& server) : server_(server) {}

  absl::Status call(const pb::RangeRequest& in, pb::RangeResponse& out) override {
    return forward(in, out);
  }
  absl::Status call(const pb::PutRequest& in, pb::PutResponse& out) override {
    return forward(in, out);
  }
  absl::Status call(const pb::TxnRequest& in, pb::TxnResponse& out) override {
    return forward(in, out);
  }
  absl::Status call(const pb::CompactionRequest& in, pb::CompactionResponse& out) override {
    return forward(in, out);
  }
  absl::Status call(const pb::LeaseGrantRequest& in, pb::LeaseGrantResponse& out) override {
    return forward(in, out);
  }
  absl::Status call(const pb::LeaseRevokeRequest& in, pb::LeaseRevokeResponse& out) override {
    return forward(in, out);
  }
  absl::Status call(const pb::LeaseTimeToLiveRequest& in,
                    pb::LeaseTimeToLiveResponse& out) override {
    return forward(in, out);
  }
  absl::Status call(const pb::LeaseLeasesRequest& in, pb::LeaseLeasesResponse& out) override {
    return forward(in, out);
  }
  absl::Status call(const pb::HashKVRequest& in, pb::HashKVResponse& out) override {
    return forward(in, out);
  }
  absl::Status call(const pb::AlarmRequest&, pb::AlarmResponse&) override {
    return absl::UnimplementedError("a migration does not ask");
  }
  absl::Status call(const pb::AuthStatusRequest& in, pb::AuthStatusResponse& out) override {
    return forward(in, out);
  }
  absl::Status call(const QuotasRequest&, QuotasResponse&) override {
    return absl::UnimplementedError("as etcd");
  }
  absl::Status change_auth(const model::AuthChange& in) override { return forward(in); }
  absl::Status watch(const pb::WatchRequest& in,
                     const model::OnResponse<pb::WatchResponse>& out) override {
    return forward(in, out);
  }
  absl::Status keep_alive(const std::vector<pb::LeaseKeepAliveRequest>& in,
                          const model::OnResponse<pb::LeaseKeepAliveResponse>& out) override {
    return forward(in, out);
  }
  void shut() override {}

 private:
  template <class In, class... Out>
  absl::Status forward(const In& in, Out&... out) {
    if constexpr (requires { server_.serve(in, out...); }) {
      return server_.serve(in, out...);
    } else {
      ADD_FAILURE() << "unexpected request: " << testing::PrintToString(in);
      return absl::UnimplementedError("unexpected request");
    }
  }

  Server& server_;
};

template <class Server>
model::Dial dial_fake(Server& server) {
  return [&server](base::Duration) { return std::make_unique<FakeChannel<Server>>(server); };
}

}  // namespace keelson::migrate::live
