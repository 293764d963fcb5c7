#include "cli/undo/live/server.h"

#include <vector>

#include "api/base/waiter.h"
#include "api/proto/rpc.pb.h"

namespace keelson::undo {
namespace {

constexpr base::Duration kRequestTimeout = std::chrono::minutes(1);
constexpr base::Duration kWatchTimeout = std::chrono::seconds(15);
constexpr base::Duration kRepeatFor = std::chrono::seconds(10);
constexpr base::Duration kRepeatAfter = std::chrono::milliseconds(200);
// A page of the largest values that etcd accepts still fits into a response.
constexpr int64_t kKeysPerPage = 5000, kValuesPerPage = 100;

etcdserverpb::RangeRequest page_request(model::KeyRange range, Revision revision, int64_t limit) {
  etcdserverpb::RangeRequest out;
  out.set_key(range.key.empty() ? std::string(1, '\0') : std::string(range.key));
  out.set_range_end(std::string(range.end));
  out.set_revision(revision);
  out.set_limit(limit);
  return out;
}

}  // namespace

model::KeyValue view_of(const mvccpb::KeyValue& kv) {
  return {kv.key(), kv.value(), kv.create_revision(), kv.mod_revision(), kv.version(), kv.lease()};
}

Server Server::duplicate() const {
  Server out(dial_, clock_);
  out.has_responded_ = has_responded_;
  return out;
}

absl::StatusOr<model::Channel*> Server::channel() {
  if (channel_ == nullptr) {
    KEELSON_ASSIGN_OR_RETURN(channel_, dial_(kRequestTimeout));
  }
  return channel_.get();
}

template <class Request, class Response>
absl::Status Server::repeat(const Request& request, Response& response) {
  const base::MonotonicTime deadline = clock_.now() + kRepeatFor;
  for (;;) {
    const absl::StatusOr<model::Channel*> connected = channel();
    absl::Status status =
        connected.ok() ? (*connected)->call(request, response) : connected.status();
    if (status.ok()) has_responded_ = true;
    if (!model::is_transient(status)) return status;
    channel_.reset();
    if (!has_responded_ || clock_.now() >= deadline) return status;
    base::Waiter().sleep(kRepeatAfter);
  }
}

absl::Status Server::call(const etcdserverpb::RangeRequest& request,
                          etcdserverpb::RangeResponse& response) {
  return repeat(request, response);
}

absl::Status Server::call(const etcdserverpb::TxnRequest& request,
                          etcdserverpb::TxnResponse& response) {
  return repeat(request, response);
}

absl::Status Server::watch(const etcdserverpb::WatchRequest& request,
                           const model::OnResponse<etcdserverpb::WatchResponse>& on_response) {
  KEELSON_ASSIGN_OR_RETURN(const std::unique_ptr<model::Channel> own, dial_(kWatchTimeout));
  return own->watch(request, on_response);
}

absl::StatusOr<Revision> Server::revision(const std::string& key) {
  etcdserverpb::RangeRequest request = page_request({key, ""}, 0, 0);
  request.set_count_only(true);
  etcdserverpb::RangeResponse response;
  KEELSON_RETURN_IF_ERROR(call(request, response));
  return response.header().revision();
}

absl::StatusOr<bool> Server::read_values(model::KeyRange range, Revision revision, KeyFn visit) {
  etcdserverpb::RangeRequest request = page_request(range, revision, kValuesPerPage);
  for (etcdserverpb::RangeResponse page;; request.set_key(page.kvs().rbegin()->key() + '\0')) {
    KEELSON_RETURN_IF_ERROR(call(request, page));
    for (const mvccpb::KeyValue& kv : page.kvs()) {
      if (!visit(view_of(kv))) return false;
    }
    if (!page.more() || page.kvs().empty()) return true;
  }
}

absl::Status Server::read_keys(model::KeyRange range, Revision revision, KeyFn wants, KeyFn visit) {
  etcdserverpb::RangeRequest request = page_request(range, revision, kKeysPerPage);
  request.set_keys_only(true);
  for (etcdserverpb::RangeResponse page;; request.set_key(page.kvs().rbegin()->key() + '\0')) {
    KEELSON_RETURN_IF_ERROR(call(request, page));
    std::vector<bool> wanted;
    for (const mvccpb::KeyValue& kv : page.kvs()) wanted.push_back(wants(view_of(kv)));
    // Neighbours that are wanted are read together.
    for (int first = 0, end = 0; first < page.kvs_size(); first = end + 1) {
      for (end = first; end < page.kvs_size() && wanted[end];) ++end;
      if (end == first) continue;
      const std::string range_end = end == first + 1 ? "" : page.kvs(end - 1).key() + '\0';
      KEELSON_ASSIGN_OR_RETURN(
          const bool wants_more,
          read_values({page.kvs(first).key(), range_end},
                      revision == 0 ? page.header().revision() : revision, visit));
      if (!wants_more) return absl::OkStatus();
    }
    if (!page.more() || page.kvs().empty()) return absl::OkStatus();
  }
}

}  // namespace keelson::undo
