#include "cli/migrate/live/etcd_client.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "api/proto/rpc.pb.h"

namespace keelson::migrate::live {

namespace {

constexpr int64_t kLargestPage = 1000;

// A failure to connect is always transient: even the TLS files may be in the middle of a renewal.
model::Dial with_transient_errors(model::Dial dial) {
  return [dial = std::move(dial)](base::Duration timeout) {
    absl::StatusOr<std::unique_ptr<model::Channel>> channel = dial(timeout);
    if (!channel.ok()) channel = absl::UnavailableError(channel.status().message());
    return channel;
  };
}

absl::Status ignore_error(absl::string_view text, const absl::Status& status) {
  return absl::StrContains(status.message(), text) ? absl::OkStatus() : status;
}

}  // namespace

EtcdClient::EtcdClient(model::Dial dial, base::Duration timeout)
    : client_({{with_transient_errors(std::move(dial))}, timeout}) {}

absl::Status EtcdClient::revision(Revision& out) {
  KEELSON_ASSIGN_OR_RETURN(out, client_.probe("", 0));
  return absl::OkStatus();
}

absl::Status EtcdClient::auth_status(AuthStatus& out) {
  pb::AuthStatusResponse response;
  const absl::Status status = client_.call(pb::AuthStatusRequest(), response);
  out = {response.enabled(), response.authrevision()};
  return absl::IsUnimplemented(status) ? absl::OkStatus() : status;
}

absl::Status EtcdClient::change_auth(const model::AuthChange& change) {
  return client_.run([&](model::Channel& channel) { return channel.change_auth(change); });
}

absl::Status EtcdClient::barrier() {
  constexpr LeaseId kBarrier = 0x6b65656c736f6e;  // "keelson"
  constexpr int64_t kTtl = 60;
  absl::Status status = grant(kBarrier, kTtl);
  return status.ok() ? revoke(kBarrier) : status;
}

absl::Status EtcdClient::readable(Revision at, bool& out) {
  const absl::Status status = client_.probe("", at).status();
  out = status.ok();
  return absl::IsOutOfRange(status) ? absl::OkStatus() : status;
}

absl::Status EtcdClient::count(std::string_view first, std::string_view end, int64_t& out) {
  pb::RangeRequest request;
  request.set_key(std::string(first));
  request.set_range_end(std::string(end));
  request.set_count_only(true);
  pb::RangeResponse response;
  KEELSON_RETURN_IF_ERROR(client_.call(request, response));
  out = response.count();
  return absl::OkStatus();
}

absl::Status EtcdClient::each_key(Revision at, client::Client::KeyFn visit) {
  const std::string smallest(1, '\0');
  client::PageSize size(client::PageSize::kCautious, kLargestPage);
  return client_.read_keys({{smallest, smallest}, at}, size, visit).status();
}

// For the revision of a recent compaction, etcd returns the hash that it stored at that compaction
// (mvcc.hashStorage). That hash covers history that is gone, and outlives later compactions. So a
// Range checks that `at` exists, and the current revision is requested as 0, which is never stored.
absl::Status EtcdClient::hash(Revision at, Hash& out) {
  KEELSON_ASSIGN_OR_RETURN(const Revision now, client_.probe("", at));
  pb::HashKVRequest request;
  pb::HashKVResponse response;
  if (now == at) KEELSON_RETURN_IF_ERROR(client_.call(request, response));
  if (response.header().revision() != at) {
    request.set_revision(at);
    KEELSON_RETURN_IF_ERROR(client_.call(request, response));
  }
  out = {response.hash(), std::max<Revision>(0, response.compact_revision())};
  return absl::OkStatus();
}

absl::Status EtcdClient::transact(const pb::TxnRequest& request, Revision& out) {
  pb::TxnResponse response;
  KEELSON_RETURN_IF_ERROR(client_.call(request, response));
  out = response.header().revision();
  return absl::OkStatus();
}

absl::Status EtcdClient::compact(Revision at) {
  pb::CompactionRequest request;
  request.set_revision(at);
  request.set_physical(true);
  pb::CompactionResponse response;
  return ignore_error("has been compacted", client_.call(request, response));
}

absl::Status EtcdClient::leases(std::vector<LeaseId>& out, Revision& at) {
  out.clear();
  pb::LeaseLeasesResponse response;
  KEELSON_RETURN_IF_ERROR(client_.call(pb::LeaseLeasesRequest(), response));
  at = response.header().revision();
  for (const pb::LeaseStatus& each : response.leases()) out.push_back(each.id());
  return absl::OkStatus();
}

absl::Status EtcdClient::lease(LeaseId id, bool with_keys, LeaseState& out) {
  pb::LeaseTimeToLiveRequest request;
  request.set_id(id);
  request.set_keys(with_keys);
  pb::LeaseTimeToLiveResponse response;
  KEELSON_RETURN_IF_ERROR(client_.call(request, response));
  // An unknown lease has a TTL of -1.
  out = {response.ttl() >= 0, response.grantedttl(), !response.keys().empty()};
  return absl::OkStatus();
}

absl::Status EtcdClient::revoke(LeaseId id) {
  pb::LeaseRevokeRequest request;
  request.set_id(id);
  pb::LeaseRevokeResponse response;
  return ignore_error("requested lease not found", client_.call(request, response));
}

absl::Status EtcdClient::renew(std::span<const LeaseId> ids, std::vector<LeaseId>& gone) {
  gone.clear();
  if (ids.empty()) return absl::OkStatus();
  std::vector<pb::LeaseKeepAliveRequest> requests;
  requests.reserve(ids.size());
  for (LeaseId id : ids) requests.emplace_back().set_id(id);
  return client_.run([&](model::Channel& channel) {
    return channel.keep_alive(requests, [&](const pb::LeaseKeepAliveResponse& response) {
      if (response.ttl() <= 0) gone.push_back(response.id());
      return true;
    });
  });
}

}  // namespace keelson::migrate::live
