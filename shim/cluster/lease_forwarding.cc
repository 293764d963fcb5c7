#include "shim/cluster/lease_forwarding.h"

#include <string>
#include <utility>

#include "api/proto/lease.pb.h"
#include "raft/peer/responses.h"

namespace keelson::cluster {

namespace {
using model::Error;

constexpr char kRenewPath[] = "/leases", kTimeToLivePath[] = "/leases/internal";
constexpr size_t kMaxLeaseRequestBytes = size_t{64} << 10;
// The keys of a lease may fill the largest gRPC message that a client can receive.
constexpr size_t kMaxKeysBytes = size_t{2} << 30;

std::string encode_lease_request(const store::LeaseQuestion& request) {
  if (request.renew) {
    etcdserverpb::LeaseKeepAliveRequest renewal;
    renewal.set_id(request.id);
    return renewal.SerializeAsString();
  }
  leasepb::LeaseInternalRequest lookup;
  lookup.mutable_leasetimetoliverequest()->set_id(request.id);
  lookup.mutable_leasetimetoliverequest()->set_keys(request.keys);
  return lookup.SerializeAsString();
}

// `out.renew` says which message to expect.
bool decode_lease_request(const std::string& body, store::LeaseQuestion& out) {
  if (out.renew) {
    etcdserverpb::LeaseKeepAliveRequest renewal;
    if (!renewal.ParseFromString(body)) return false;
    out.id = renewal.id();
    return true;
  }
  leasepb::LeaseInternalRequest lookup;
  if (!lookup.ParseFromString(body)) return false;
  out.id = lookup.leasetimetoliverequest().id();
  out.keys = lookup.leasetimetoliverequest().keys();
  return true;
}

std::string encode_lease(const model::LeaseInfo& lease, bool renewed) {
  if (renewed) {
    etcdserverpb::LeaseKeepAliveResponse renewal;
    renewal.set_id(lease.id);
    renewal.set_ttl(lease.remaining_ttl);
    return renewal.SerializeAsString();
  }
  leasepb::LeaseInternalResponse lookup;
  etcdserverpb::LeaseTimeToLiveResponse& ttl = *lookup.mutable_leasetimetoliveresponse();
  ttl.mutable_header();  // an etcd follower fills it in without checking for null
  ttl.set_id(lease.id);
  ttl.set_ttl(lease.remaining_ttl);
  ttl.set_grantedttl(lease.granted_ttl);
  ttl.mutable_keys()->Add(lease.keys.begin(), lease.keys.end());
  return lookup.SerializeAsString();
}

bool decode_lease(const std::string& body, bool renewed, model::LeaseInfo& out) {
  if (renewed) {
    etcdserverpb::LeaseKeepAliveResponse renewal;
    if (!renewal.ParseFromString(body)) return false;
    out.granted_ttl = out.remaining_ttl = renewal.ttl();
    return true;
  }
  leasepb::LeaseInternalResponse lookup;
  if (!lookup.ParseFromString(body)) return false;
  etcdserverpb::LeaseTimeToLiveResponse& ttl = *lookup.mutable_leasetimetoliveresponse();
  out.remaining_ttl = ttl.ttl();
  out.granted_ttl = ttl.grantedttl();
  for (std::string& key : *ttl.mutable_keys()) out.keys.push_back(std::move(key));
  return true;
}

base::HttpResponse lease_response(const model::LeaseReply& reply, bool renewed) {
  if (reply.error != Error::kNone) {
    return peer::text_response(renewed ? 400 : 500, model::text_of(reply.error));
  }
  if (reply.lease.remaining_ttl < 0) return peer::text_response(404, "lease not found");
  return {200, {{"content-type", "application/protobuf"}}, encode_lease(reply.lease, renewed)};
}

model::LeaseReply lease_result(const base::HttpResult& result,
                               const store::LeaseQuestion& request) {
  model::LeaseReply out;
  out.lease.id = request.id;
  if (!result.error.empty()) {
    out.error = Error::kTimeout;
  } else if (result.response.status == 404) {
    out.lease.remaining_ttl = -1;
  } else if (result.response.status != 200 ||
             !decode_lease(result.response.body, request.renew, out.lease)) {
    out.error = Error::kNotPrimaryLessor;
  }
  return out;
}
}  // namespace

base::HttpHandler lease_handler(model::Store& store, model::Cluster& cluster,
                                base::HttpHandler others) {
  return [&store, &cluster, others = std::move(others)](base::HttpRequest request, auto respond) {
    store::LeaseQuestion call;
    call.renew = request.path == kRenewPath;
    if (!call.renew && request.path != kTimeToLivePath) {
      return others(std::move(request), std::move(respond));
    }
    if (request.method != "POST") return respond(peer::text_response(405, "Method Not Allowed"));
    if (request.body.size() > kMaxLeaseRequestBytes) {
      return respond(peer::text_response(413, "error reading body"));
    }
    if (!decode_lease_request(request.body, call)) {
      return respond(peer::text_response(400, "error unmarshalling request"));
    }
    auto done = [renewed = call.renew, respond](const model::LeaseReply& reply) {
      respond(lease_response(reply, renewed));
    };
    // Never forwarded again: two members could take each other for the leader.
    if (store.status().leader != cluster.local_id()) {
      model::LeaseReply refused;
      refused.error = Error::kNotPrimaryLessor;
      return done(refused);
    }
    if (call.renew) return store.lease_keep_alive(call.id, std::move(done));
    store.lease_time_to_live(call.id, call.keys, std::move(done));
  };
}

void forward_lease_request(const peer::Client& client, const model::Member& leader,
                           const store::LeaseQuestion& request,
                           base::Done<model::LeaseReply> done) {
  peer::Request out;
  out.method = "POST";
  out.path = request.renew ? kRenewPath : kTimeToLivePath;
  out.headers = {{"content-type", "application/protobuf"}};
  out.body = encode_lease_request(request);
  if (request.keys) out.max_response_bytes = kMaxKeysBytes;
  peer::request_with_failover(
      client, leader.peer_urls, std::move(out),
      [request, done = std::move(done)](const base::HttpResult& result) mutable {
        std::move(done)(lease_result(result, request));
      });
}

}  // namespace keelson::cluster
