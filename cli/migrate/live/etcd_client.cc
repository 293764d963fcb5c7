#include "cli/migrate/live/etcd_client.h"

#include <algorithm>
#include <string>

#include "absl/strings/match.h"
#include "api/proto/rpc.pb.h"

namespace keelson::migrate::live {

namespace {

constexpr int64_t kFirstPage = 32, kLargestPage = 1000;
constexpr size_t kLightPage = size_t{8} << 20;

// gRPC uses these words whichever side rejects the message.
bool too_large(const absl::Status& status) {
  return absl::IsResourceExhausted(status) &&
         absl::StrContains(status.message(), "message larger than max");
}

absl::Status ignore_error(absl::string_view text, const absl::Status& status) {
  return absl::StrContains(status.message(), text) ? absl::OkStatus() : status;
}

}  // namespace

absl::Status EtcdClient::with_channel(const std::function<absl::Status(model::Channel&)>& rpc) {
  KEELSON_RETURN_IF_ERROR(connect());
  absl::Status status = rpc(*channel_);
  if (model::is_transient(status)) {
    std::lock_guard lock(mutex_);
    channel_.reset();
  }
  return status;
}

template <class Request, class Response>
absl::Status EtcdClient::call(const Request& request, Response& response) {
  return with_channel([&](model::Channel& channel) { return channel.call(request, response); });
}

absl::Status EtcdClient::connect() {
  if (channel_ != nullptr) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<model::Channel>> channel = dial_(timeout_);
  // Always transient: even the TLS files may be in the middle of a renewal.
  if (!channel.ok()) return absl::UnavailableError(channel.status().message());
  std::lock_guard lock(mutex_);
  if (shut_) return absl::UnavailableError("the client is shutting down");
  channel_ = *std::move(channel);
  return absl::OkStatus();
}

void EtcdClient::shut() {
  std::lock_guard lock(mutex_);
  shut_ = true;
  if (channel_ != nullptr) channel_->shut();
}

absl::Status EtcdClient::watch(const pb::WatchRequest& request,
                               const model::OnResponse<pb::WatchResponse>& on_response) {
  return with_channel([&](model::Channel& channel) { return channel.watch(request, on_response); });
}

absl::Status EtcdClient::probe(Revision at, Revision& now) {
  pb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_count_only(true);
  request.set_revision(at);
  pb::RangeResponse response;
  KEELSON_RETURN_IF_ERROR(call(request, response));
  now = response.header().revision();
  return absl::OkStatus();
}

absl::Status EtcdClient::revision(Revision& out) {
  return probe(0, out);
}

absl::Status EtcdClient::auth_status(AuthStatus& out) {
  pb::AuthStatusResponse response;
  const absl::Status status = call(pb::AuthStatusRequest(), response);
  out = {response.enabled(), response.authrevision()};
  return absl::IsUnimplemented(status) ? absl::OkStatus() : status;
}

absl::Status EtcdClient::change_auth(const model::AuthChange& change) {
  return with_channel([&](model::Channel& channel) { return channel.change_auth(change); });
}

absl::Status EtcdClient::barrier() {
  constexpr LeaseId kBarrier = 0x6b65656c736f6e;  // "keelson"
  constexpr int64_t kTtl = 60;
  absl::Status status = grant(kBarrier, kTtl);
  return status.ok() ? revoke(kBarrier) : status;
}

absl::Status EtcdClient::readable(Revision at, bool& out) {
  Revision now = 0;
  const absl::Status status = probe(at, now);
  out = status.ok();
  return absl::IsOutOfRange(status) ? absl::OkStatus() : status;
}

absl::Status EtcdClient::count(std::string_view first, std::string_view end, int64_t& out) {
  pb::RangeRequest request;
  request.set_key(std::string(first));
  request.set_range_end(std::string(end));
  request.set_count_only(true);
  pb::RangeResponse response;
  KEELSON_RETURN_IF_ERROR(call(request, response));
  out = response.count();
  return absl::OkStatus();
}

// Where the next page begins and how much it may hold.
struct EtcdClient::Page {
  std::string last;  // of the one before
  int64_t limit = kFirstPage;
  size_t bytes = 0;  // of the last one
  bool more = true;
};

// Servers find out how many keys there are for every page, so it should have many. But one of large
// values is a burden to both sides long before it is refused here for its size.
absl::Status EtcdClient::each_key(Revision at, const KeyFn& visit) {
  Page page;
  while (page.more) {
    absl::Status status = read_page(at, page, visit);
    if (status.ok()) {
      if (page.bytes < kLightPage) page.limit = std::min(page.limit * 2, kLargestPage);
      if (page.bytes > 2 * kLightPage) page.limit = std::max<int64_t>(1, page.limit / 2);
    } else if (too_large(status) && page.limit > 1) {
      page.limit /= 2;
    } else {
      if (too_large(status)) {
        return base::with_context("the key after " + page.last + " is too large to read", status);
      }
      return status;
    }
  }
  return absl::OkStatus();
}

absl::Status EtcdClient::read_page(Revision at, Page& page, const KeyFn& visit) {
  pb::RangeRequest request;
  request.set_key(page.last + '\0');
  request.set_range_end(std::string(1, '\0'));
  request.set_revision(at);
  request.set_limit(page.limit);
  pb::RangeResponse response;
  KEELSON_RETURN_IF_ERROR(call(request, response));
  page.bytes = 0;
  page.more = false;
  for (const mvccpb::KeyValue& kv : response.kvs()) {
    page.bytes += kv.key().size() + kv.value().size();
    page.last = kv.key();
    page.more = visit(
        {kv.key(), kv.value(), kv.create_revision(), kv.mod_revision(), kv.version(), kv.lease()});
    if (!page.more) break;
  }
  return absl::OkStatus();
}

// For the revision of a recent compaction, etcd returns the hash that it stored at that compaction
// (mvcc.hashStorage). That hash covers history that is gone, and outlives later compactions. So a
// Range checks that `at` exists, and the current revision is requested as 0, which is never stored.
absl::Status EtcdClient::hash(Revision at, Hash& out) {
  Revision now = 0;
  KEELSON_RETURN_IF_ERROR(probe(at, now));
  pb::HashKVRequest request;
  pb::HashKVResponse response;
  if (now == at) KEELSON_RETURN_IF_ERROR(call(request, response));
  if (response.header().revision() != at) {
    request.set_revision(at);
    KEELSON_RETURN_IF_ERROR(call(request, response));
  }
  out = {response.hash(), std::max<Revision>(0, response.compact_revision())};
  return absl::OkStatus();
}

absl::Status EtcdClient::transact(const pb::TxnRequest& request, Revision& out) {
  pb::TxnResponse response;
  KEELSON_RETURN_IF_ERROR(call(request, response));
  out = response.header().revision();
  return absl::OkStatus();
}

absl::Status EtcdClient::compact(Revision at) {
  pb::CompactionRequest request;
  request.set_revision(at);
  request.set_physical(true);
  pb::CompactionResponse response;
  return ignore_error("has been compacted", call(request, response));
}

absl::Status EtcdClient::leases(std::vector<LeaseId>& out, Revision& at) {
  out.clear();
  pb::LeaseLeasesResponse response;
  KEELSON_RETURN_IF_ERROR(call(pb::LeaseLeasesRequest(), response));
  at = response.header().revision();
  for (const pb::LeaseStatus& each : response.leases()) out.push_back(each.id());
  return absl::OkStatus();
}

absl::Status EtcdClient::lease(LeaseId id, bool with_keys, LeaseState& out) {
  pb::LeaseTimeToLiveRequest request;
  request.set_id(id);
  request.set_keys(with_keys);
  pb::LeaseTimeToLiveResponse response;
  KEELSON_RETURN_IF_ERROR(call(request, response));
  // An unknown lease has a TTL of -1.
  out = {response.ttl() >= 0, response.grantedttl(), !response.keys().empty()};
  return absl::OkStatus();
}

absl::Status EtcdClient::grant(LeaseId id, int64_t ttl) {
  pb::LeaseGrantRequest request;
  request.set_id(id);
  request.set_ttl(ttl);
  pb::LeaseGrantResponse response;
  return ignore_error("lease already exists", call(request, response));
}

absl::Status EtcdClient::revoke(LeaseId id) {
  pb::LeaseRevokeRequest request;
  request.set_id(id);
  pb::LeaseRevokeResponse response;
  return ignore_error("requested lease not found", call(request, response));
}

absl::Status EtcdClient::renew(std::span<const LeaseId> ids, std::vector<LeaseId>& gone) {
  gone.clear();
  if (ids.empty()) return absl::OkStatus();
  std::vector<pb::LeaseKeepAliveRequest> requests;
  requests.reserve(ids.size());
  for (LeaseId id : ids) requests.emplace_back().set_id(id);
  return with_channel([&](model::Channel& channel) {
    return channel.keep_alive(requests, [&](const pb::LeaseKeepAliveResponse& response) {
      if (response.ttl() <= 0) gone.push_back(response.id());
      return true;
    });
  });
}

}  // namespace keelson::migrate::live
